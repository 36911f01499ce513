// Each client registers three versions of each format, of which the last is incompatible, and serializes a record with
// the others. The records pass a topic with schema validation. Then every client, and the command, deserializes the
// records of all.
//
// A client's program takes the registry's URL, reads a list of tasks as JSON, and prints the list of their results.
import { fail } from 'node:assert'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { npmPackages, placeProgram } from '../../../scripts/clients/lib/node-programs.ts'
import { virtualPython } from '../../../scripts/clients/lib/python-programs.ts'
import { produceRecords } from '../../../src/client/records.ts'
import { createTopics, withClient } from '../../kit/admin.ts'
import { millraceCommand } from '../../kit/broker-process.ts'
import { install } from '../../kit/cache.ts'
import { runToEnd } from '../../kit/run.ts'
import { millracePackage, record } from '../../services/registry/rest.ts'
import { type Report, requirePrograms } from '../lib/verify.ts'

const VALUES = [
  { item: 'kettle', price: { cents: 250 } },
  { item: 'cup', price: { cents: 90 }, note: 'für Zoë' },
  { item: 7, price: { cents: 1 } },
]
const proto = (body: string) => `syntax = "proto3"; package shop; ${body}`
const object = (title: string, properties: object) =>
  JSON.stringify({ title, type: 'object', properties, additionalProperties: false })
const FORMATS = {
  AVRO: {
    name: 'shop.Money',
    money: record([{ name: 'cents', type: 'int' }], 'shop.Money'),
    order: (n: number) =>
      record(
        [
          { name: 'item', type: n < 2 ? 'string' : 'int' },
          { name: 'price', type: 'shop.Money' },
          ...(n === 1 ? [{ name: 'note', type: 'string', default: '' }] : []),
        ],
        'shop.Order',
      ),
  },
  JSON: {
    name: 'money.json',
    money: object('Money', { cents: { type: 'integer' } }).replace('{', '{"$id":"money.json",'),
    order: (n: number) =>
      object('Order', {
        item: { type: n < 2 ? 'string' : 'integer' },
        price: { $ref: 'money.json' },
        ...(n === 1 && { note: { type: 'string' } }),
      }),
  },
  PROTOBUF: {
    name: 'money.proto',
    money: proto('message Money { int32 cents = 1; }'),
    order: (n: number) =>
      proto(
        `import "money.proto"; message Order { ${n < 2 ? 'string' : 'int32'} item = 1; Money price = 2; ${n === 1 ? 'string note = 3;' : ''} }`,
      ),
  },
}

export async function clients({ directory, check, say }: Report): Promise<void> {
  requirePrograms('protoc', 'go', 'python3')
  const programs = installed(directory)
  const broker = await millracePackage.Broker.start({ memory: true, schemaRegistry: true })
  const run = async (client: string, tasks: readonly object[]) =>
    JSON.parse(await runToEnd([...programs[client]!, broker.schemaRegistryUrl!], { input: JSON.stringify(tasks) }))
  const descriptors = VALUES.map((_, n) => compiled(directory, n))
  for (const [type, { name, money, order }] of Object.entries(FORMATS)) {
    const written = new Map<string, object[]>()
    for (const client of Object.keys(programs)) {
      const topic = `${client}-${type}`
      const results = await run(
        client,
        VALUES.map((value, n) => ({ type, topic, name, money, schema: order(n), descriptors: descriptors[n], value })),
      )
      const { error } = results.pop()
      check(/incompatible.*item breaks BACKWARD/s.test(error), `${client}, ${type}: the third version is refused`)
      const records: string[] = results.map(
        (each: { bytes: string }) => each.bytes ?? fail(`${topic}: ${JSON.stringify(each)}`),
      )
      await withClient(broker, async (admin) => {
        await createTopics(admin, [{ name: topic, configs: { 'confluent.value.schema.validation': true } }])
        await produceRecords(
          admin,
          topic,
          0,
          records.map((bytes) => ({ value: Buffer.from(bytes, 'base64') })),
        )
      })
      const decoded = await runToEnd(
        millraceCommand([
          'consume',
          topic,
          '-e',
          '-d',
          '-b',
          broker.bootstrap,
          '--registry',
          broker.schemaRegistryUrl!,
        ]),
      )
      check(
        isDeepStrictEqual(JSON.parse(`[${decoded.trim().split('\n')}]`), VALUES.slice(0, 2)),
        `${client}, ${type}: the command decodes both versions`,
      )
      const lacksPositions = topic === 'kafkajs-PROTOBUF'
      if (lacksPositions)
        say(
          'kafkajs writes no message positions, which the other clients need with any registry: they are added for them',
        )
      const framed = lacksPositions ? records.map(withPosition) : records
      written.set(
        client,
        framed.map((bytes) => ({ type, topic, bytes, descriptors: descriptors[1] })),
      )
    }
    for (const reader of Object.keys(programs)) {
      const results = await run(reader, [...written.values()].flat())
      for (const writer of written.keys()) {
        const read = results.splice(0, 2)
        const isRead = isDeepStrictEqual(read, VALUES.slice(0, 2))
        check(isRead, `${reader} reads ${type} of ${writer}${isRead ? '' : `: ${JSON.stringify(read)}`}`)
      }
    }
  }
  await broker.close()
}

function withPosition(base64: string): string {
  return Buffer.from([...Buffer.from(base64, 'base64')].toSpliced(5, 0, 0)).toString('base64')
}

function installed(directory: string): Record<string, string[]> {
  const packages = npmPackages('schema-clients-1', {
    '@confluentinc/schemaregistry': '1.10.1',
    '@kafkajs/confluent-schema-registry': '4.1.0',
  })
  const node = [process.execPath, placeProgram(packages, new URL('./client.cjs', import.meta.url))]
  const python = virtualPython('schema-clients-python-2.17.0', { 'confluent-kafka[avro,json,protobuf]': '2.17.0' })
  install(['go', 'build', '-o', join(directory, 'franz-go'), '.'], { cwd: join(import.meta.dirname, 'go') })
  return {
    python: [python, join(import.meta.dirname, 'client.py')],
    confluent: [...node, 'confluent'],
    kafkajs: [...node, 'kafkajs'],
    'franz-go': [join(directory, 'franz-go')],
  }
}

/** Returns protoc's descriptors of a version, which stand for an application's generated code. */
function compiled(directory: string, n: number): string {
  writeFileSync(join(directory, 'money.proto'), FORMATS.PROTOBUF.money)
  writeFileSync(join(directory, 'order.proto'), FORMATS.PROTOBUF.order(n))
  install(['protoc', '--include_imports', '-oset', 'order.proto'], { cwd: directory })
  return readFileSync(join(directory, 'set'), 'base64')
}
