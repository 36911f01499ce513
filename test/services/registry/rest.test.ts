// The REST API, on a test's broker.
import { createHash } from 'node:crypto'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { millrace } from '../../apps/cli/millrace.ts'
import { send } from '../../kit/http.ts'
import { millracePackage, numbered, Rest, record } from './rest.ts'

const { Broker } = millracePackage
const broker = await Broker.start({ memory: true, schemaRegistry: true })
const rest = new Rest(broker.schemaRegistryUrl)
await rest.register('known', '"boolean"')
afterAll(() => broker.close())

test('a schema has one id and one guid in all subjects, however it is written', async () => {
  const { id, guid, ...first } = await rest.register('a/b', '{ "type": "string" }', {
    unknown: 1,
    references: null,
    metadata: null,
  })
  expect(first).toMatchObject({ version: 1, schemaType: 'AVRO', schema: '"string"' })
  expect(guid.replaceAll('-', '')).toBe(createHash('md5').update('"string"').digest('hex'))
  expect(await rest.call('POST /subjects/a%2Fc/versions?normalize=False', { schema: '"string"' })).toMatchObject({ id })
  for (const path of [
    `schemas/ids/${id}?subject=other`,
    `schemas/guids/${guid}`,
    'subjects/a%2Fb/versions/-1',
    'subjects/a%2Fb/versions/latest/',
  ])
    expect(await rest.call(`GET /${path}`)).toMatchObject({ id, schema: '"string"' })
  for (const path of [`schemas/ids/${id}`, 'subjects/a%2Fb/versions/1'])
    expect(await rest.call(`GET /${path}/schema`)).toBe('string')
  expect(await rest.call(`GET /schemas/ids/${id}/subjects`)).toEqual(['a/b', 'a/c'])
  expect(await rest.call(`GET /schemas/ids/${id}/versions?offset=1&limit=1`)).toEqual([{ subject: 'a/c', version: 1 }])
  await rest.register('a/b', '"bytes"')
  expect(await rest.call('GET /schemas?subjectPrefix=a/&latestOnly=true')).toMatchObject([
    { version: 2 },
    { version: 1 },
  ])
  expect(await rest.call('GET /associations/resources/-/orders?resourceType=topic')).toEqual([])
  expect(await rest.call('GET /schemas/types')).toEqual(['JSON', 'PROTOBUF', 'AVRO'])
})

test.each<[number, string, object?]>([
  [404, 'GET /nothing'],
  [405, 'PUT /subjects'],
  [400, 'GET /subjects/%ff/versions'],
  [400, 'POST /subjects/s/versions'],
  [40401, 'GET /subjects/none/versions'],
  [40402, 'GET /subjects/known/versions/2'],
  [40403, 'GET /schemas/ids/99999'],
  [40403, 'POST /subjects/known', { schema: '"int"' }],
  [40405, 'DELETE /subjects/known?permanent=true'],
  [40407, 'DELETE /subjects/known/versions/1?permanent=true'],
  [40408, 'GET /config/known'],
  [40409, 'GET /mode/known'],
  [40901, 'POST /subjects/known/versions', { schema: '{}', schemaType: 'JSON' }],
  [413, 'POST /subjects/s/versions', { schema: ' '.repeat(5 << 20) }],
  [422, 'PUT /config/s', { validateFields: true }],
  [422, 'POST /subjects/s/versions', { schema: '"int"', schemaTagsToAdd: [{}] }],
  [42201, 'POST /subjects/s/versions', { schema: record([{ name: 'a', type: 'int', default: '' }]) }],
  [42201, 'POST /subjects/s/versions', { schema: '"int"', references: [null] }],
  [42201, 'POST /subjects/s/versions', { schema: `{"$ref":"${broker.schemaRegistryUrl}/"}`, schemaType: 'JSON' }],
  [42202, 'GET /subjects/known/versions/0'],
  [42203, 'PUT /config', { compatibility: 'SIDEWAYS' }],
  [42204, 'PUT /mode', { mode: 'OFF' }],
  [42205, 'POST /subjects/s/versions', { schema: '"int"', id: 77 }],
  [42208, 'POST /subjects/:.context:/versions', { schema: '"int"' }],
  [42209, 'POST /subjects/s/versions', { schema: `"int"${' '.repeat(1 << 20)}` }],
])('%i for %s', async (code, line, body = undefined) => expect(await rest.codeOf(line, body)).toBe(code))

test('a refusal names the field, the rule and the remedy, and each level has its direction and reach', async () => {
  const of = (type: string) => record([{ name: 'n', type, default: 0 }])
  expect(await rest.call('POST /compatibility/subjects/levels/versions/latest', { schema: of('int') })).toEqual({
    is_compatible: true,
  })
  await rest.register('levels', of('long'))
  expect((await rest.register('levels', of('int'))).message).toMatch(
    /Order\.n breaks BACKWARD \(TYPE_MISMATCH\).*give the reader long or float/,
  )
  await rest.register('levels', record([]))
  const offers = [of('int'), of('double'), record([{ name: 'n', type: 'long' }])]
  const expected = {
    NONE: 'yyy',
    BACKWARD: 'yyn',
    FORWARD: 'yyy',
    FULL: 'yyn',
    BACKWARD_TRANSITIVE: 'nyn',
    FORWARD_TRANSITIVE: 'yny',
    FULL_TRANSITIVE: 'nnn',
  }
  for (const [compatibility, verdicts] of Object.entries(expected)) {
    expect(await rest.call('PUT /config/levels', { compatibility })).toEqual({ compatibility })
    const checks = await Promise.all(
      offers.map((schema) => rest.call('POST /compatibility/subjects/levels/versions?verbose=true', { schema })),
    )
    expect(checks.map(({ messages }) => (messages.length === 0 ? 'y' : 'n')).join(''), compatibility).toBe(verdicts)
  }
  await rest.call('DELETE /config/levels')
  expect(await rest.call('GET /config/levels?defaultToGlobal=true')).toEqual({ compatibilityLevel: 'BACKWARD' })
})

test('the configs normalize, compatibilityPolicy and compatibilityGroup take effect, and metadata and rules are kept', async () => {
  const register = (schema: string, more = {}) => rest.register('json', schema, { schemaType: 'JSON', ...more })
  const { id } = await register('{"type":"object","title":"t"}')
  const wider = '{"type":"object","properties":{"a":{"type":"string"}}}'
  expect((await register(wider)).message).toContain('LENIENT')
  await rest.call('PUT /config/json', { normalize: true, compatibilityPolicy: 'LENIENT', compatibilityGroup: 'major' })
  expect([(await register('{"title":"t","type":"object"}')).id, (await register(wider)).version]).toEqual([id, 2])
  const extras = { metadata: { properties: { major: '2' } }, ruleSet: { domainRules: [{ name: 'r' }] } }
  await register('{"type":"string"}', extras)
  expect(await rest.call('GET /subjects/json/metadata?key=major&value=2')).toMatchObject({ version: 3, ...extras })
  expect(await register('{"type":"string"}')).toMatchObject({ version: 3, ...extras })
})

test('a soft delete keeps ids and version numbers, and a hard one only the highest id', async () => {
  const { id } = await rest.register('gone', numbered(1))
  await rest.call('PUT /config/gone', { compatibility: 'FULL' })
  expect(await rest.call('DELETE /subjects/gone/versions/latest')).toBe(1)
  expect(await rest.codeOf('DELETE /subjects/gone/versions/1')).toBe(40406)
  expect(await rest.register('gone', numbered(1))).toMatchObject({ id, version: 2 })
  expect(await rest.call('DELETE /subjects/gone')).toEqual([2])
  expect([await rest.codeOf('DELETE /subjects/gone'), await rest.codeOf(`GET /schemas/ids/${id}`)]).toEqual([
    40404, 200,
  ])
  expect(await rest.call('GET /subjects')).not.toContain('gone')
  expect(await rest.call('GET /subjects/gone/versions?deleted=true')).toEqual([1, 2])
  expect(await rest.call('DELETE /subjects/gone?permanent=true')).toEqual([1, 2])
  expect([await rest.codeOf('GET /config/gone'), await rest.codeOf(`GET /schemas/ids/${id}`)]).toEqual([40408, 40403])
  expect(await rest.register('gone', numbered(1))).toMatchObject({ id: id + 1, version: 1 })
})

test('a reference is pinned, protects its target, and may be written out in a lookup', async () => {
  const money = record([], 'Money')
  const using = (type: unknown) => record([{ name: 'price', type }])
  await rest.register('money', money)
  const { id, guid, references } = await rest.register('priced', using('Money'), {
    references: [{ name: 'Money', subject: 'money', version: -1 }],
  })
  expect(references).toEqual([{ name: 'Money', subject: 'money', version: 1 }])
  expect(guid.replaceAll('-', '')).toBe(
    createHash('md5')
      .update(`${using('Money')}Moneymoney\0\0\0\x01`)
      .digest('hex'),
  )
  expect(await rest.call('POST /subjects/priced', { schema: using(JSON.parse(money)) })).toMatchObject({ id })
  expect(await rest.call('GET /subjects/money/versions/1/referencedby')).toEqual([id])
  expect(await rest.codeOf('DELETE /subjects/money')).toBe(42206)
  await rest.call('DELETE /subjects/priced')
  expect([
    await rest.codeOf('DELETE /subjects/money'),
    await rest.codeOf('DELETE /subjects/money?permanent=true'),
  ]).toEqual([200, 42206])
})

test('a Protobuf text is found by its descriptor', async () => {
  const { id } = await rest.register('proto', 'syntax = "proto3"; package p; message M { M next = 1; }', {
    schemaType: 'PROTOBUF',
  })
  const { schema } = await rest.call(`GET /schemas/ids/${id}?format=serialized`)
  expect(schema).toMatch(/^[\w+/=]+$/)
  expect(await rest.register('proto', schema, { schemaType: 'PROTOBUF' })).toMatchObject({ id, version: 1 })
})

test('READONLY still returns a known version, and IMPORT takes ids without a check', async () => {
  const { id } = await rest.register('modes', '"float"')
  await rest.call('PUT /mode/modes', { mode: 'READONLY' })
  expect([(await rest.register('modes', '"float"')).id, (await rest.register('modes', '"double"')).error_code]).toEqual(
    [id, 42205],
  )
  expect([
    await rest.codeOf('DELETE /subjects/modes'),
    await rest.codeOf('PUT /mode/modes', { mode: 'IMPORT' }),
  ]).toEqual([42205, 42205])
  await rest.call('PUT /mode/modes?force=true', { mode: 'IMPORT' })
  for (const taken of [{ id }, { id: 5000, version: 1 }])
    expect((await rest.register('modes', '"null"', taken)).error_code).toBe(42205)
  expect(await rest.register('modes', '"null"', { id: 5000, version: 9 })).toMatchObject({ id: 5000, version: 9 })
  expect(await rest.call('DELETE /mode/modes')).toEqual({ mode: 'IMPORT' })
  expect(await rest.register('modes', '["null","int"]')).toMatchObject({ id: 5001, version: 10 })
})

test('a check that would not end is ended, and a schema of a megabyte is stored', async () => {
  const register = (schema: object) => rest.register('slow', JSON.stringify(schema), { schemaType: 'JSON' })
  await register({ const: `${'a'.repeat(60)}!` })
  expect((await register({ pattern: '^(a+)+$' })).message).toContain('VALUES_NARROWED')
  expect((await register({ $ref: '#' })).message).toContain('too complex')
  expect((await register({ title: '"'.repeat(500_000) })).version).toBe(2)
})

test('pages of other sites, and other host names, are refused', async () => {
  const statuses = [{ origin: 'null' }, { 'sec-fetch-site': 'cross-site' }, { host: 'rebound.invalid' }].map(
    async (headers) => (await send(rest.port, '/subjects', { headers })).status,
  )
  expect(await Promise.all(statuses)).toEqual([403, 403, 421])
})

test('a taken port fails the start, and a broker without the setting has no registry', async () => {
  const settings = { 'millrace.schema.registry.listener': `127.0.0.1:${rest.port}` }
  await expect(Broker.start({ memory: true, settings })).rejects.toThrow('the address is in use')
  const plain = await Broker.start({ memory: true })
  await plain.close()
  expect(plain.schemaRegistryUrl).toBeNull()
})

test('a topic that could lose schemas is refused until it is mended, and a deleted one is not created again', async () => {
  const other = await Broker.start({
    memory: true,
    schemaRegistry: true,
    topics: ['_schemas'],
    settings: { 'millrace.log.level': 'fatal', 'millrace.schema.registry.compatibility': 'FULL' },
  })
  onTestFinished(() => other.close())
  const rest = new Rest(other.schemaRegistryUrl)
  const { error_code, message } = await rest.call('GET /schemas/ids/1')
  expect(error_code).toBe(50001)
  await millrace(message.split(': millrace ')[1], other.bootstrap)
  expect([(await rest.register('s', '"int"')).id, await rest.call('GET /config')]).toEqual([
    1,
    { compatibilityLevel: 'FULL' },
  ])
  const run = async (line: string) => (await millrace(line, other.bootstrap)).join('\n')
  for (const line of ['topic delete _schemas', 'config delete --topic _schemas cleanup.policy'])
    expect(await run(line)).toMatch(/^exit 1.*millrace.deletion.protected/s)
  expect(await run('topic alter _schemas --partitions 2 --force')).toMatch(/^exit 1/)
  expect(await run('topic list --json')).toMatch(/"isInternal": ?true/)
  await run('config set --topic _schemas millrace.deletion.protected=false')
  await run('topic delete _schemas')
  expect((await rest.register('s', '"long"')).message).toContain('has been deleted')
  expect(await rest.codeOf('GET /schemas/ids/1')).toBe(200)
})

test('an escaped dot in a path is a subject, and does not lead to the config of all subjects', async () => {
  const before = await rest.call('GET /config')
  const headers = { 'content-type': 'application/json' }
  const body = '{"compatibility":"FULL_TRANSITIVE"}'
  expect((await send(rest.port, '/config/%2E', { method: 'PUT', headers, body })).status).toBe(200)
  expect(await rest.call('GET /config')).toEqual(before)
})
