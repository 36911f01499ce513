"""confluent-kafka: Python bindings for librdkafka."""

import os
import sys
from contextlib import contextmanager
from itertools import count
from threading import Timer

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from protocol import complain, die_if_doomed, keyed_lines, numbered_lines, parameters, say, say_records, stopping, verb

TOPIC = parameters["topic"]
SECONDS_MAX = 30
BROKERS = {"bootstrap.servers": parameters["bootstrap"], **parameters.get("librdkafka", {})}
if BROKERS.get("sasl.mechanisms") == "OAUTHBEARER":
    BROKERS |= {
        "sasl.oauthbearer.method": "oidc",
        "sasl.oauthbearer.client.id": parameters["security"]["sasl"]["username"],
        "sasl.oauthbearer.client.secret": parameters["security"]["sasl"]["password"],
        "sasl.oauthbearer.token.endpoint.url": parameters["security"]["sasl"]["tokenUrl"],
    }


def produce():
    settings = {"compression.codec": parameters["codec"], "linger.ms": 20}
    send(({"value": line, "partition": partition} for partition, line in numbered_lines()), settings)


def feed():
    settings = {"enable.idempotence": parameters["idempotent"], "linger.ms": 5}
    send(({"key": key, "value": value} for key, value in keyed_lines()), settings)


def send(records, settings):
    shared = {**BROKERS, "acks": "all", "queue.buffering.max.messages": 10_000_000}
    producer = Producer({**shared, **settings})
    failures = []
    count = 0
    for record in records:
        producer.produce(TOPIC, **record, on_delivery=lambda error, _: error and failures.append(error))
        count += 1
        if count % 1000 == 0:
            producer.poll(0)
    producer.flush(60)
    if failures:
        raise RuntimeError(f"{len(failures)} not delivered: {failures[0]}")
    say("done", count=count)


def told(event):
    return lambda _, partitions: say(event, partitions=[each.partition for each in partitions])


def consume():
    is_manual = parameters["commit"] == "manual"
    is_cooperative = parameters["strategy"] == "cooperative"
    classic = {
        "session.timeout.ms": parameters["sessionMs"],
        "heartbeat.interval.ms": 500,
        "partition.assignment.strategy": "cooperative-sticky" if is_cooperative else "range",
    }
    consumer = Consumer(
        {
            **BROKERS,
            "group.id": parameters["group"] or "nobody",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": parameters["group"] is not None and not is_manual,
            "auto.commit.interval.ms": 500,
            **({"group.protocol": "consumer"} if parameters["strategy"] == "consumer" else classic),
        }
    )
    if parameters["group"] is None:
        everything = range(parameters["partitions"])
        consumer.assign([TopicPartition(TOPIC, partition, OFFSET_BEGINNING) for partition in everything])
        say("assigned", partitions=list(everything))
    else:
        consumer.subscribe([TOPIC], on_assign=told("assigned"), on_revoke=told("revoked"), on_lost=told("lost"))
    while not stopping():
        records = consumer.consume(500, timeout=0.2)
        for each in records:
            if each.error():
                say("error", message=str(each.error()))
        records = [each for each in records if not each.error()]
        say_records((each.partition(), each.offset(), each.key(), each.value()) for each in records)
        if is_manual and records:
            consumer.commit(
                offsets=[TopicPartition(TOPIC, each.partition(), each.offset() + 1) for each in lasts(records)],
                asynchronous=False,
            )
    consumer.close()
    say("left")


def lasts(records):
    return {each.partition(): each for each in records}.values()


def transform():
    consumer = Consumer(
        {
            "bootstrap.servers": parameters["bootstrap"],
            "group.id": parameters["group"],
            "isolation.level": "read_committed",
            "enable.auto.commit": False,
            "auto.offset.reset": "earliest",
            "session.timeout.ms": parameters["sessionMs"],
            "heartbeat.interval.ms": 500,
        }
    )
    producer = Producer(
        {
            "bootstrap.servers": parameters["bootstrap"],
            "transactional.id": parameters["transactionalId"],
            # By default librdkafka 2.16 forgets all brokers when none can be reached, and then waits for the group's coordinator for ever.
            "metadata.recovery.strategy": "none",
        }
    )
    until_told(producer.init_transactions)
    consumer.subscribe([TOPIC])
    transactions = count(1)
    while not stopping():
        records = [each for each in consumer.consume(parameters["recordsMax"], timeout=0.2) if not each.error()]
        if not records:
            continue
        producer.begin_transaction()
        try:
            for each in records:
                square = b"%d" % int(each.value()) ** 2
                producer.produce(parameters["output"], square, each.value(), each.partition())
            positions = [TopicPartition(TOPIC, each.partition(), each.offset() + 1) for each in lasts(records)]
            with anew_if_stuck():
                until_told(producer.send_offsets_to_transaction, positions, consumer.consumer_group_metadata())
            die_if_doomed()
            if next(transactions) % parameters["abortEach"] == 0:
                producer.flush()
                go_back(consumer, producer, records)
            else:
                until_told(producer.commit_transaction)
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            complain("aborts", failure)
            go_back(consumer, producer, records)
    consumer.close()


@contextmanager
def anew_if_stuck():
    """librdkafka 2.16 may wait for ever for a group coordinator that has moved."""
    watch = Timer(SECONDS_MAX, begin_anew)
    watch.start()
    try:
        yield
    finally:
        watch.cancel()


def begin_anew():
    complain("restarts", TimeoutError(f"no response for {SECONDS_MAX} s"))
    os.execv(sys.executable, [sys.executable, *sys.argv])


def until_told(call, *arguments):
    """Retries the call while its outcome is unknown."""
    while True:
        try:
            return call(*arguments)
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise
            complain("tries again", failure)


def go_back(consumer, producer, records):
    until_told(producer.abort_transaction)
    committed = until_told(consumer.committed, [TopicPartition(TOPIC, each.partition()) for each in lasts(records)])
    for each in committed:
        consumer.seek(TopicPartition(TOPIC, each.partition, each.offset if each.offset >= 0 else OFFSET_BEGINNING))


{"produce": produce, "feed": feed, "consume": consume, "transform": transform}[verb]()
