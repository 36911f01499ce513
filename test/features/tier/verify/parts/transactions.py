# Writes transactions to three partitions until a file exists, and aborts each third. It prints the number of each committed one.
import itertools, os, sys, time
from confluent_kafka import KafkaException, Producer

bootstrap, stop, count = sys.argv[1:]
producer = Producer({'bootstrap.servers': bootstrap, 'transactional.id': 'shop', 'batch.size': 16384, 'reconnect.backoff.max.ms': 500, 'log_level': 0})


def retried(call):
    while True:
        try:
            call()
            return True
        except KafkaException as exception:
            if exception.args[0].txn_requires_abort():
                return False
            if not exception.args[0].retriable():
                raise


retried(producer.init_transactions)
for number in itertools.takewhile(lambda _: not os.path.exists(stop), itertools.count()):
    producer.begin_transaction()
    for i, partition in itertools.product(range(int(count)), range(3)):
        producer.produce('events', key=f'{number}.{i}', value=os.urandom(2000).hex(), partition=partition)
    producer.flush()
    if number % 3 != 2 and retried(producer.commit_transaction):
        print(number, flush=True)
    else:
        retried(producer.abort_transaction)
    time.sleep(0.05)
