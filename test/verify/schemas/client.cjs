// Serializes and deserializes with Confluent's client for Node, or with that of KafkaJS. clients.ts describes the
// tasks.
const { json } = require('node:stream/consumers')
const [which, url] = process.argv.slice(2)

function confluent() {
  const library = require('@confluentinc/schemaregistry')
  const { createFileRegistry, fromBinary, fromJson } = require('@bufbuild/protobuf')
  const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')
  const registry = new library.SchemaRegistryClient({ baseURLs: [url] })
  const make = (type, role, config) =>
    new library[`${type[0]}${type.slice(1).toLowerCase()}${role}`](registry, library.SerdeType.VALUE, config)
  return {
    async write({ type, topic, name, money, schema, descriptors, value }) {
      if (type === 'PROTOBUF') {
        const order = createFileRegistry(
          fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')),
        ).getMessage('shop.Order')
        const serializer = make(type, 'Serializer', { autoRegisterSchemas: true })
        serializer.registry.add(order)
        return serializer.serialize(topic, fromJson(order, value))
      }
      const subject = `${topic}-money`
      await registry.register(subject, { schemaType: type, schema: money })
      await registry.register(`${topic}-value`, {
        schemaType: type,
        schema,
        references: [{ name, subject, version: 1 }],
      })
      return make(type, 'Serializer', { useLatestVersion: true, validate: true }).serialize(topic, value)
    },
    read: ({ type, topic }, bytes) => make(type, 'Deserializer', { validate: true }).deserialize(topic, bytes),
  }
}

function kafkajs() {
  const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry')
  const registry = new SchemaRegistry({ host: url })
  return {
    async write({ type, topic, name, money, schema, value }) {
      const subject = `${topic}-money`
      await registry.register({ type, schema: money }, { subject })
      const { id } = await registry.register(
        { type, schema, references: [{ name, subject, version: 1 }] },
        { subject: `${topic}-value` },
      )
      return registry.encode(id, value)
    },
    read: (_, bytes) => registry.decode(bytes),
  }
}

async function run(task) {
  const { read, write } = { confluent, kafkajs }[which]()
  return task.bytes ? read(task, Buffer.from(task.bytes, 'base64')) : { bytes: (await write(task)).toString('base64') }
}

json(process.stdin).then(async (tasks) => {
  const results = []
  for (const task of tasks) results.push(await run(task).catch(({ message }) => ({ error: message })))
  console.log(JSON.stringify(results, (key, value) => (key === '$typeName' ? undefined : value)))
})
