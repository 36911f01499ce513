# Serializes and deserializes with confluent-kafka. clients.ts describes the tasks.
import json
import sys
from base64 import b64decode, b64encode

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

registry = SchemaRegistryClient({'url': sys.argv[1]})


def order_class(task):
    files = descriptor_pb2.FileDescriptorSet.FromString(b64decode(task['descriptors'])).file
    return message_factory.GetMessages(files)['shop.Order']


def write(task, context):
    kind = task['type']
    if kind == 'PROTOBUF':
        order = order_class(task)
        return ProtobufSerializer(order, registry)(order(**task['value']), context)
    subject = task['topic'] + '-money'
    registry.register_schema(subject, Schema(task['money'], kind))
    schema = Schema(task['schema'], kind, [SchemaReference(task['name'], subject, 1)])
    serializer = AvroSerializer(registry, schema) if kind == 'AVRO' else JSONSerializer(schema, registry)
    return serializer(task['value'], context)


def read(task, context):
    data = b64decode(task['bytes'])
    if task['type'] == 'AVRO':
        return AvroDeserializer(registry)(data, context)
    if task['type'] == 'JSON':
        return JSONDeserializer(None, schema_registry_client=registry)(data, context)
    return json_format.MessageToDict(ProtobufDeserializer(order_class(task), {}, registry)(data, context))


def run(task):
    context = SerializationContext(task['topic'], MessageField.VALUE)
    try:
        return read(task, context) if 'bytes' in task else {'bytes': b64encode(write(task, context)).decode()}
    except Exception as error:
        return {'error': str(error)}


print(json.dumps([run(task) for task in json.load(sys.stdin)]))
