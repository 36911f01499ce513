# librdkafka with its defaults, through its Python binding. programs.ts describes the arguments and the lines.
import queue
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer


def say(line):
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


def report(line, error):
    say(f"acknowledged {line}" if error is None else f"failed {line} {error}")


def produce(settings, topic):
    producer = Producer(settings)
    producer.list_topics(topic)

    def poll():
        while True:
            producer.poll(1)

    threading.Thread(target=poll, daemon=True).start()
    say("ready")
    for line in map(str.strip, sys.stdin):
        key, value = line.split(" ")
        producer.produce(topic, value, key, on_delivery=lambda error, _, line=line: report(line, error))


def patiently(step):
    """librdkafka leaves the retry of a transaction's steps to the application."""
    while True:
        try:
            return step()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def transact(settings, topic):
    producer = Producer(settings)
    patiently(producer.init_transactions)
    waiting = queue.Queue()
    threading.Thread(target=lambda: [waiting.put(line.strip()) for line in sys.stdin], daemon=True).start()
    say("ready")
    lines = []
    for count in range(1, sys.maxsize):
        while not lines or not waiting.empty():
            lines.append(waiting.get())
        failure = None
        try:
            producer.begin_transaction()
            for line in lines:
                key, value = line.split(" ")
                producer.produce(topic, value, key)
            if count % 5 == 0:
                producer.flush()
                patiently(producer.abort_transaction)
                continue
            patiently(producer.commit_transaction)
        except KafkaException as error:
            failure = error
            patiently(producer.abort_transaction)
        for line in lines:
            report(line, failure)
        lines = []


def consume(settings, topic, group, protocol, start, nap_ms):
    consumer = Consumer({**settings, "group.id": group, "group.protocol": protocol, "auto.offset.reset": start})
    consumer.subscribe([topic])
    while True:
        record = consumer.poll(1)
        if record is None or record.error():
            continue
        say(f"read {record.key().decode()} {record.value().decode()} {record.partition()} {record.offset()}")
        if record.value() == b"nap":
            time.sleep(int(nap_ms) / 1000)


verb, bootstrap, topic, *rest = sys.argv[1:]
settings = {"bootstrap.servers": bootstrap}
if verb == "consume":
    consume(settings, topic, *rest)
elif rest[0]:
    transact({**settings, "transactional.id": rest[0]}, topic)
else:
    produce({**settings, "enable.idempotence": rest[1] == "idempotent"}, topic)
