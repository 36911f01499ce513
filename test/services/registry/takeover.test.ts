// What Confluent's registry has left in `_schemas`, and what its clients go on to ask.
import { fromBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { afterAll, expect, test } from 'vitest'
import { produceRecords } from '../../../src/client/records.ts'
import { schemaKey } from '../../../src/services/registry/state/records.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { withClient } from '../../kit/admin.ts'
import { send } from '../../kit/http.ts'
import { millracePackage, numbered, Rest, record } from './rest.ts'

const broker = await millracePackage.Broker.start({ memory: true, schemaRegistry: true })
const rest = new Rest(broker.schemaRegistryUrl)
const run = (line: string, ...input: string[]) =>
  millrace(`${line} --registry ${broker.schemaRegistryUrl}`, broker.bootstrap, { input })
const PROTOBUF = { schemaType: 'PROTOBUF' }
const proto = (body: string) => `syntax = "proto3"; message M { ${body} }`
const ENTRY =
  'repeated .M.TagsEntry tags = 1; message TagsEntry { option map_entry = true; string key = 1; string value = 2; }'
const MAP = 'map<string, string> tags = 1;'
let lastId = 0
await rest.call('GET /subjects')
afterAll(() => broker.close())

/** Resolves to the id, which leaves room for those that the registry gives. */
async function inherit(subject: string, schema: string, more: object = {}): Promise<number> {
  lastId += 100
  const value = { subject, version: 1, id: lastId, schema, ...more }
  await withClient(broker, (client) =>
    produceRecords(client, '_schemas', 0, [{ key: schemaKey(value), value: JSON.stringify(value) }]),
  )
  await rest.call('GET /mode')
  return value.id
}

/** Resolves to the nested messages as Java counts them in the text, and as the descriptor has them. */
async function positionsOf(id: number): Promise<string[]> {
  const [text, base64] = await Promise.all(
    ['', 'serialized'].map(
      async (format): Promise<string> => (await rest.call(`GET /schemas/ids/${id}?format=${format}`)).schema,
    ),
  )
  const { nestedType } = fromBinary(FileDescriptorProtoSchema, Buffer.from(base64!, 'base64')).messageType[0]!
  return [
    text!
      .match(/(?<=message )\w+/g)!
      .slice(1)
      .join(),
    nestedType.map(({ name }) => name).join(),
  ]
}

const rate = (digits: string) =>
  `{"type":"record","name":"R","fields":[{"name":"r","type":"double","default":${digits}}]}`

test.each([
  ['AVRO', rate('1.0E-4'), rate('0.0001'), false],
  ['AVRO', rate('1.5'), rate('"1.50"'), false],
  ['AVRO', '{"type":"int","a":1,"b":2}', '{"b":2,"a":1,"type":"int"}', false],
  ['AVRO', record([{ name: 'a', type: 'int' }]), record([{ name: 'a', type: 'int', doc: '', default: null }]), true],
  ['JSON', '{"minimum":1E+3}', '{"minimum":1000.0}', false],
  ['PROTOBUF', proto('int32 b = 2; oneof o { int32 a = 1; }'), proto('oneof o { int32 a = 1; } int32 b = 2;'), false],
  ['PROTOBUF', proto(`${MAP} message A {}`), proto(`message A {} ${ENTRY}`), false],
  [
    'PROTOBUF',
    proto('reserved 1 to 2; option (a) = { b: [1, 2] };'),
    proto('reserved 2, 1; option (a).b = 1; option (a).b = 2;'),
    false,
  ],
  ['PROTOBUF', proto('enum E { A = 0; B = 1; C = 2; }'), proto('enum E { A = 0; C = 2; B = 1; }'), true],
  ['PROTOBUF', proto('Unknown a = 1;'), proto('Unknown a=1;'), false],
  ['PROTOBUF', 'package a; package b;', 'package a; package b;', false],
])('the %s schema %s is found by %s', async (schemaType, stored, schema, normalize) => {
  const id = await inherit('printed', stored, { schemaType })
  for (const path of ['printed', 'printed/versions'])
    expect(await rest.call(`POST /subjects/${path}?normalize=${normalize}`, { schema, schemaType })).toMatchObject({
      id,
    })
})

test('a serializer gets an id whose text and descriptor have its positions', async () => {
  const schema = proto(`${ENTRY} message A {} message B {}`)
  const path = 'POST /subjects/carts'
  const original = await inherit('carts', proto(`${MAP} message A {} message B {}`), PROTOBUF)
  expect(await positionsOf(original)).toEqual(['A,B', 'A,B,TagsEntry'])
  expect((await rest.call(path, { schema, ...PROTOBUF })).message).toContain('version 1 writes a map otherwise')
  const { id, schema: descriptor } = await rest.call(`${path}/versions?format=serialized`, { schema, ...PROTOBUF })
  expect(await positionsOf(id)).toEqual(['TagsEntry,A,B', 'TagsEntry,A,B'])
  // When it asks to normalize, Java stops counting entries, and Python does not.
  const normalized = async (to: string, schema: string) =>
    (await rest.call(`${to}?normalize=true`, { schema, ...PROTOBUF })).id
  expect([await normalized(path, schema), await normalized(path, descriptor)]).toEqual([original, id])
  expect(await positionsOf(await normalized(`${path}2/versions`, schema))).toEqual(['A,B', 'A,B,TagsEntry'])
})

test("a text that an earlier release has printed keeps protoc's positions", async () => {
  const id = await inherit('earlier', `syntax = "proto3";\n\nmessage M {\n  ${MAP}\n  message A {}\n}\n`, PROTOBUF)
  expect(await positionsOf(id)).toEqual(['A', 'TagsEntry,A'])
})

test('a subject that was not validated goes on so, and validateNewSchemas decides for any', async () => {
  const lax = (name: string) => ({ schema: record([{ name, type: 'string', default: null }]) })
  const codes = (name: string) =>
    Promise.all(['lax', 'new'].map((each) => rest.codeOf(`POST /subjects/${each}/versions`, lax(name))))
  await inherit('lax', lax('a').schema)
  expect(await codes('b')).toEqual([200, 42201])
  for (const each of ['lax', 'new']) await rest.call(`PUT /config/${each}`, { validateNewSchemas: each === 'lax' })
  expect(await codes('c')).toEqual([42201, 200])
})

test('ids and references belong to their context, also for the command', async () => {
  await inherit('part', record([{ name: 'wrong', type: 'int' }], 'Part'), { id: 1 })
  await inherit(':.team:part', record([{ name: 'ml', type: 'int' }], 'Part'), { id: 2 })
  await inherit(':.team:cups-value', '"Part"', { id: 1, references: [{ name: 'Part', subject: 'part', version: 1 }] })
  for (const path of [
    'schemas/ids/1?subject=:.team:',
    'schemas/ids/1?subject=cups-value',
    'contexts/.team/schemas/ids/1',
  ])
    expect((await rest.call(`GET /${path}`)).subject).toBe(':.team:cups-value')
  expect((await rest.call('GET /schemas/ids/1?subject=:.:other')).subject).toBe('part')
  for (const path of ['2', '1?subject=:.other:part']) expect(await rest.codeOf(`GET /schemas/ids/${path}`)).toBe(40403)
  expect(await rest.call('GET /contexts/team/subjects')).toEqual([':.team:cups-value', ':.team:part'])
  await run('produce cups --schema', '{"ml":250}\n')
  expect(await run('consume cups -e -d')).toEqual(['exit 0', '{"ml":250}'])
  expect((await run('schema list')).join()).toContain(':.team:part')
  expect([await rest.codeOf('DELETE /subjects/:.team:part'), await rest.codeOf('DELETE /subjects/:.:part')]).toEqual([
    42206, 200,
  ])
  await inherit(':.third:cups-value', '"int"', { id: 1 })
  expect((await rest.call('GET /schemas/ids/1?subject=cups-value')).message).toContain('differs between contexts')
})

test('a context has its own mode and config, and is deleted when it is empty', async () => {
  const { id, guid } = await rest.register('home', '"long"')
  await rest.call('PUT /contexts/.away/mode', { mode: 'IMPORT' })
  await rest.call('PUT /config/:.away:', { compatibility: 'NONE' })
  expect(await rest.register(':.away:s', '"long"', { id: 1 })).toMatchObject({ id: 1 })
  expect(await rest.call(`GET /schemas/guids/${guid}/ids`)).toEqual([
    { context: '.', id },
    { context: '.away', id: 1 },
  ])
  expect([await rest.call('GET /config/:.away:s?defaultToGlobal=true'), await rest.call('GET /config/:.:')]).toEqual([
    { compatibilityLevel: 'NONE' },
    { compatibilityLevel: 'BACKWARD' },
  ])
  expect(await rest.codeOf('DELETE /contexts/.away')).toBe(42211)
  for (const query of ['', '?permanent=true']) await rest.call(`DELETE /subjects/:.away:s${query}`)
  expect(await rest.call('GET /contexts')).toContain('.away')
  expect((await send(rest.port, '/contexts/.away', { method: 'DELETE' })).status).toBe(204)
  expect(await rest.call('GET /contexts')).not.toContain('.away')
})

test('a new version inherits metadata and rules, between the defaults and the overrides of its config', async () => {
  const rules = (...names: string[]) => ({ domainRules: names.map((name) => ({ name, type: 'ENCRYPT' })) })
  const metadata = (version: number) => ({ properties: { owner: 'till', 'confluent:version': `${version}` } })
  await rest.register('pay', numbered(1), { metadata: metadata(1) })
  expect(await rest.call('POST /subjects/pay/versions', { ruleSet: rules('card') })).toMatchObject({
    version: 2,
    schema: numbered(1),
  })
  expect(await rest.register('pay', numbered(1))).toMatchObject({ version: 2 })
  for (const path of ['pay/versions', 'pay/versions', 'pay'])
    expect(await rest.call(`POST /subjects/${path}`, { schema: numbered(2) })).toMatchObject({
      version: 3,
      metadata: metadata(3),
      ruleSet: rules('card'),
    })
  await rest.call('PUT /config/pay', {
    defaultRuleSet: rules('first'),
    overrideRuleSet: rules('last'),
    defaultMetadata: { properties: { owner: 'nobody' } },
  })
  for (let i = 0; i < 2; i++)
    expect(await rest.register('pay', numbered(2))).toMatchObject({
      version: 4,
      metadata: metadata(4),
      ruleSet: rules('first', 'card', 'last'),
    })
  await rest.call('DELETE /config/pay')
  expect((await rest.register('pay', numbered(2), { ruleSet: {} })).ruleSet).toEqual({})
  expect(await rest.call('GET /schemas?ruleType=ENCRYPT')).toMatchObject([2, 3, 4].map((version) => ({ version })))
})

test('an alias stands for its subject, and the registry describes itself', async () => {
  await rest.call('PUT /config/nickname', { alias: 'named' })
  const { id, subject } = await rest.register('nickname', numbered(9))
  expect([subject, await rest.call('GET /subjects/nickname/versions')]).toEqual(['named', [1]])
  expect(await rest.call(`GET /schemas/ids/${id}?fetchMaxId=true`)).toMatchObject({ maxId: id })
  expect((await rest.call('GET /v1/metadata/id')).scope.clusters['kafka-cluster']).toHaveLength(22)
  expect((await rest.call('GET /v1/metadata/version')).version).toMatch(/^\d+\./)
})

test('a history of several turns is checked back to its first version', async () => {
  const of = (n: number, type: string) => record([{ name: `f${n}`, type, default: 0, doc: 'x'.repeat(300_000) }])
  for (let version = 1; version <= 6; version++) await inherit('long', of(version, 'long'), { version })
  await rest.call('PUT /config/long', { compatibility: 'BACKWARD_TRANSITIVE' })
  expect((await rest.register('long', of(1, 'int'))).message).toContain('version 1 as writer')
  expect((await rest.register('long', of(7, 'int'))).version).toBe(7)
  expect((await rest.call('GET /schemas?subjectPrefix=long&brief=true'))[0]).not.toHaveProperty('schema')
})
