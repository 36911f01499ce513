"""aiokafka: asyncio, in pure Python. Eager rebalancing only."""

import asyncio
from itertools import count

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.abc import AbstractTokenProvider
from kafka_python import GROUP, IS_MANUAL, TOPIC, access_token
from kafka_python import begin, consumer_settings, producer_settings, say_partitions, say_polled
from aiokafka.errors import KafkaConnectionError, KafkaError
from protocol import complain, die_if_doomed, keyed_lines, numbered_lines, parameters, say, stopping, verb


class Tokens(AbstractTokenProvider):
    async def token(self):
        return access_token()


async def produce():
    producer = AIOKafkaProducer(**producer_settings(Tokens()), max_batch_size=100_000)
    await producer.start()
    futures = [await producer.send(TOPIC, value=line, partition=partition) for partition, line in numbered_lines()]
    await asyncio.gather(*futures)
    await producer.stop()
    say("done", count=len(futures))


async def feed():
    producer = AIOKafkaProducer(**producer_settings(Tokens()), enable_idempotence=parameters["idempotent"])
    await producer.start()
    lines = keyed_lines()
    futures = []
    while (record := await asyncio.to_thread(next, lines, None)) is not None:
        futures.append(await producer.send(TOPIC, key=record[0], value=record[1]))
    await asyncio.gather(*futures)
    await producer.stop()
    say("done", count=len(futures))


class Listener(ConsumerRebalanceListener):
    async def on_partitions_revoked(self, revoked):
        say_partitions("revoked", revoked)

    async def on_partitions_assigned(self, assigned):
        say_partitions("assigned", assigned)


async def consume():
    consumer = AIOKafkaConsumer(**consumer_settings(Tokens()), rebalance_timeout_ms=10_000)
    await consumer.start()
    begin(consumer, TopicPartition, Listener())
    while not stopping():
        polled = await consumer.getmany(timeout_ms=200, max_records=500)
        say_polled(polled)
        if IS_MANUAL and polled:
            await consumer.commit({at: records[-1].offset + 1 for at, records in polled.items()})
    await consumer.stop()
    say("left")


class Aborted(Exception):
    pass


async def started(client):
    """Waits for a single node that is down: the client does not retry its bootstrap connection."""
    while True:
        try:
            return await client.start()
        except KafkaConnectionError:
            await asyncio.sleep(0.2)


async def transform():
    """
    aiokafka commits positions without saying who it is, and reads them without waiting for transactions. So one process has all partitions,
    and begins where the one before it has ended.
    """
    producer = AIOKafkaProducer(
        bootstrap_servers=parameters["bootstrap"], transactional_id=parameters["transactionalId"]
    )
    await started(producer)
    # The previous process's last transaction is now complete.
    async with producer.transaction():
        pass
    consumer = AIOKafkaConsumer(
        bootstrap_servers=parameters["bootstrap"],
        group_id=GROUP,
        isolation_level="read_committed",
        enable_auto_commit=False,
        auto_offset_reset="earliest",
    )
    await started(consumer)
    consumer.assign([TopicPartition(TOPIC, partition) for partition in range(parameters["partitions"])])
    transactions = count(1)
    while not stopping():
        polled = await consumer.getmany(timeout_ms=200, max_records=parameters["recordsMax"])
        if not polled:
            continue
        try:
            async with producer.transaction():
                await transform_polled(producer, polled)
                if next(transactions) % parameters["abortEach"] == 0:
                    await producer.flush()
                    raise Aborted
        except (Aborted, KafkaError) as failure:
            if isinstance(failure, KafkaError):
                complain("aborts", failure)
            for at, records in polled.items():
                consumer.seek(at, records[0].offset)
    await consumer.stop()
    await producer.stop()


async def transform_polled(producer, polled):
    futures = []
    for at, records in polled.items():
        for each in records:
            square = b"%d" % int(each.value) ** 2
            futures.append(await producer.send(parameters["output"], square, each.value, at.partition))
    await asyncio.gather(*futures)
    positions = {at: records[-1].offset + 1 for at, records in polled.items()}
    await producer.send_offsets_to_transaction(positions, GROUP)
    die_if_doomed()


asyncio.run({"produce": produce, "feed": feed, "consume": consume, "transform": transform}[verb]())
