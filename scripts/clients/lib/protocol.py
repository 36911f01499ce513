"""The output and the signals of a client's program in Python, as protocol.mjs describes them."""

import json
import os
import signal
import sys

verb = sys.argv[1]
parameters = json.loads(sys.argv[2])
is_stopping = False
is_doomed = False


def say(event, **details):
    sys.stdout.buffer.write(json.dumps({"event": event, **details}).encode() + b"\n")
    sys.stdout.buffer.flush()


def complain(what, failure):
    """Reports an error that the program survives."""
    print(f"{what} after {failure!r}", file=sys.stderr, flush=True)


def say_records(records):
    """Writes (partition, offset, key, value) tuples to stdout, and flushes them."""
    for partition, offset, key, value in records:
        sys.stdout.buffer.write(b"%d %d %s%s\n" % (partition, offset, key + b" " if key else b"", value))
    sys.stdout.buffer.flush()


def stopping():
    """Tells whether the driver has requested a clean shutdown."""
    return is_stopping


def stop(*_):
    global is_stopping
    is_stopping = True


def doom(*_):
    global is_doomed
    is_doomed = True


def die_if_doomed():
    """A program calls this between TxnOffsetCommit and EndTxn. It kills the process once the driver has sent SIGHUP."""
    if is_doomed:
        os.kill(os.getpid(), signal.SIGKILL)


def numbered_lines():
    """(partition, line) for each line of the file to produce, without its newline."""
    with open(parameters["file"], "rb") as file:
        for number, line in enumerate(file):
            yield number % parameters["partitions"], line.rstrip(b"\n")


def keyed_lines():
    """(key, value) of each record on stdin, as they arrive."""
    for line in sys.stdin.buffer:
        key, _, value = line.rstrip(b"\n").partition(b" ")
        yield key, value


signal.signal(signal.SIGTERM, stop)
signal.signal(signal.SIGHUP, doom)
