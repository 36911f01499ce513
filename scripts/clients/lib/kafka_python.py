"""Settings and calls that kafka-python and aiokafka share."""

import json
import ssl
from base64 import b64encode
from urllib.request import Request, urlopen

from protocol import parameters, say, say_records

TOPIC = parameters["topic"]
GROUP = parameters.get("group")
IS_MANUAL = parameters.get("commit") == "manual"
IS_AUTO = GROUP is not None and not IS_MANUAL


def access_token():
    sasl = parameters["security"]["sasl"]
    basic = b64encode(f"{sasl['username']}:{sasl['password']}".encode()).decode()
    request = Request(sasl["tokenUrl"], b"grant_type=client_credentials", {"Authorization": f"Basic {basic}"})
    with urlopen(request) as response:
        return json.load(response)["access_token"]


def security_settings(tokens):
    """`tokens` is the client's own kind of token provider."""
    security = parameters.get("security")
    if security is None:
        return {}
    context = ssl.create_default_context(cafile=security["ca"])
    if "cert" in security:
        context.load_cert_chain(security["cert"], security["key"])
    sasl = security.get("sasl")
    if sasl is None:
        return {"security_protocol": "SSL", "ssl_context": context}
    return {
        "security_protocol": "SASL_SSL",
        "ssl_context": context,
        "sasl_mechanism": sasl["mechanism"],
        "sasl_plain_username": sasl["username"],
        "sasl_plain_password": sasl["password"],
        "sasl_oauth_token_provider": tokens,
    }


def producer_settings(tokens):
    codec = parameters.get("codec", "none")
    return {
        "bootstrap_servers": parameters["bootstrap"],
        **security_settings(tokens),
        "acks": "all",
        "compression_type": None if codec == "none" else codec,
        "linger_ms": 20,
    }


def consumer_settings(tokens):
    return {
        "bootstrap_servers": parameters["bootstrap"],
        **security_settings(tokens),
        "group_id": GROUP,
        "auto_offset_reset": "earliest",
        "enable_auto_commit": IS_AUTO,
        "auto_commit_interval_ms": 500,
        "session_timeout_ms": parameters["sessionMs"],
        "heartbeat_interval_ms": 500,
    }


def begin(consumer, topic_partition, listener):
    """Subscribes in a group; without one the consumer is assigned all partitions."""
    if GROUP is None:
        everything = range(parameters["partitions"])
        consumer.assign([topic_partition(TOPIC, partition) for partition in everything])
        say("assigned", partitions=list(everything))
    else:
        consumer.subscribe([TOPIC], listener=listener)


def say_polled(polled):
    say_records((at.partition, each.offset, each.key, each.value) for at, records in polled.items() for each in records)


def say_partitions(event, partitions):
    say(event, partitions=[each.partition for each in partitions])
