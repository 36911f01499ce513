// The command and the console, with schemas.
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { produceRecords } from '../../../src/client/records.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { searchAll } from '../../apps/console/search-all.ts'
import { withClient } from '../../kit/admin.ts'
import { bearer, send } from '../../kit/http.ts'
import { freePort } from '../../kit/ports.ts'
import { withSchemaId } from './codec.ts'
import { millracePackage, numbered, Rest, record } from './rest.ts'

const httpPort = await freePort()
const TOKEN = 'the-token-of-this-node'
const settings = {
  'millrace.http.token': TOKEN,
  'millrace.http.listener': `127.0.0.1:${httpPort}`,
  'millrace.schema.registry.listener': `127.0.0.1:${await freePort()}`,
}
const broker = await millracePackage.Broker.start({ memory: true, settings, topics: ['mixed', 'typed', 'cards'] })
const rest = new Rest(broker.schemaRegistryUrl)
const run = (line: string, ...input: (string | Buffer)[]) => millrace(line, broker.bootstrap, { input })
const get = async (path: string) =>
  JSON.parse((await send(httpPort, `/console/api/${path}`, { headers: bearer(TOKEN) })).text)
const post = async (path: string, body: object) =>
  (
    await send(httpPort, `/console/api/${path}`, {
      method: 'POST',
      headers: { ...bearer(TOKEN), 'content-type': 'application/json' },
      body: JSON.stringify(body),
    })
  ).text
afterAll(() => broker.close())

test('schemas are registered, checked, listed, shown and deleted', async () => {
  expect(await run('schema register money -', record([], 'Money'))).toEqual(['exit 0', 'money: version 1, id 1'])
  const priced = record([{ name: 'price', type: 'Money' }])
  expect(await run('schema register s - --reference Money=money --normalize', priced)).toEqual([
    'exit 0',
    's: version 1, id 2',
  ])
  expect(await run('schema check s:1 -', numbered(1))).toEqual(['exit 0', 's: compatible'])
  expect(await run('schema check typo -', numbered(1))).toContainEqual(expect.stringMatching(/typo has no versions/))
  expect(await run('schema check s - --type avro', '"int"')).toEqual([
    'exit 1',
    '! millrace: s: incompatible',
    expect.stringContaining('TYPE_MISMATCH'),
  ])
  expect((await run('schema register s -', '{"type":"string"}'))[1]).toContain('add --type')
  expect(JSON.parse((await run('schema get --id 2')).slice(1).join(''))).toEqual(JSON.parse(priced))
  await run('schema register s -', numbered(1))
  expect(await run('schema delete s:1')).toEqual(['exit 0', 's: soft-deleted version 1'])
  expect((await run('schema list s --deleted')).slice(2).map((line) => line.replace(/ +/g, ' '))).toEqual([
    's 1 2 AVRO (deleted)',
    's 2 3 AVRO',
  ])
  expect(await run('schema delete s:1 --permanent')).toEqual(['exit 0', 's: removed version 1'])
  expect(await run('schema delete s --permanent')).toEqual(['exit 0', 's: removed version 2'])
  expect(
    await run(`schema get s --registry http://127.0.0.1:${await freePort()},${broker.schemaRegistryUrl}/`),
  ).toEqual(['exit 1', "! millrace: Subject 's' not found. (40401)"])
})

test('a file gives the same schema with a byte order mark, and in another encoding is refused with the cause', async () => {
  const text = `${record([{ name: 'city', type: 'string', default: 'Köln' }])}\r\n`
  const first = await run('schema register saved -', text)
  expect(await run('schema register saved -', `\ufeff${text}`)).toEqual(first)
  for (const encoding of ['latin1', 'utf16le'] as const)
    expect((await run('schema register saved -', Buffer.from(text, encoding)))[1]).toContain('line 1 is not UTF-8')
  const commented = Buffer.from('// Mühle\nsyntax = "proto3"; /* für */ message A {}', 'latin1')
  expect((await run('schema register commented -', commented))[0]).toBe('exit 0')
})

test('JSON is encoded and decoded in each format, and a pipe gets the stored bytes unless it asks', async () => {
  await rest.register('t-key', '"long"')
  await rest.register('t-value', '{"required":["n"]}', { schemaType: 'JSON' })
  await run(`schema register proto ${join(import.meta.dirname, 'protos/order.proto')}`)
  const refused = await run('produce t -k = --schema --key-schema', '9007199254740993={"n": 1}\n\n2={}\n')
  expect(refused).toEqual([
    'exit 1',
    expect.stringContaining('new topic'),
    't: 1 records written',
    '! millrace: line 3: t-value: $.n is missing',
  ])
  await run('produce t --schema proto:1 --message Order.First', '{"n":2}\r\n\r\n')
  expect((await run('consume t -e -n 1 -d -s key'))[1]).toBe('9007199254740993\t{"n":1}')
  const shown = (line: string) => millrace(line, broker.bootstrap, { isShown: true })
  expect(await shown('consume t -e')).toEqual(['exit 0', '{"n":1}', '{"n":2}'])
  expect(await shown('consume t -e --no-decode')).not.toContain('{"n":1}')
  expect((await run('consume t -e'))[1]).toMatch(/^\0/)
})

test('a group commits nothing that a dead registry has kept from being decoded', async () => {
  const failed = await run(`consume t -e -g readers -d --registry http://127.0.0.1:${await freePort()}`)
  expect(failed).toEqual(['exit 1', expect.stringContaining('ECONNREFUSED')])
  expect(await run('consume t -e -g readers -d')).toEqual(['exit 0', '{"n":1}', '{"n":2}'])
})

test('ids in prefixes and in headers are decoded and searched, and other records stay as they are', async () => {
  const { id, guid } = await rest.register('mixed-value', numbered(1))
  const headers = [{ key: '__value_schema_id', value: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') }]
  const records = [
    { value: withSchemaId(id, Buffer.of(84)) },
    { value: Buffer.of(86), headers },
    { value: 'plain 42' },
    { value: withSchemaId(999, Buffer.of()) },
  ]
  await withClient(broker, (client) => produceRecords(client, 'mixed', 0, records))
  expect(await run('consume mixed -e -d')).toEqual([
    'exit 0',
    '{"f1":42}',
    '{"f1":43}',
    'plain 42',
    '\0\0\0\x03\xe7',
    expect.stringContaining('Schema 999 not found'),
  ])
  const found = async (query: string) =>
    (await searchAll(get, `topic=mixed&${query}`)).messages.map(({ offset }) => offset)
  expect([await found('text=42'), await found('text=F1&case=ignore'), await found('text=f1&in=key')]).toEqual([
    [2, 0],
    [1, 0],
    [],
  ])
  expect((await get('message?topic=mixed&offset=0')).value).toEqual({
    bytes: 9,
    storedBytes: 6,
    text: '{"f1":42}',
    schema: { id },
  })
  expect(Buffer.from(JSON.parse((await get('export?topic=mixed&records=0:0')).text).value)).toEqual(records[0]!.value)
})

test('the console shows what a version has changed', async () => {
  for (const n of [1, 2]) await rest.register('a/b', numbered(n))
  const { lines, ...shown } = await get('subject?name=a/b')
  expect(shown).toMatchObject({ version: 2, against: 1, versions: [1, 2], compatibilityLevel: 'BACKWARD' })
  expect(lines.filter(({ change }: { change: string }) => change !== 'same')).toEqual([
    { change: 'removed', text: '      "name": "f1",' },
    { change: 'added', text: '      "name": "f2",' },
  ])
})

test('the console encodes by the schemas of a topic, and writes no plain text to it', async () => {
  await rest.register('typed-key', '"long"')
  await rest.register('typed-value', numbered(1))
  expect(await post('produce', { topic: 'typed', value: 'tea' })).toContain('the schema of typed-value: it is not JSON')
  expect(await post('replay', { topic: 'mixed', records: '0:2', to: 'typed' })).toContain('typed has a schema')
  await post('produce', { topic: 'typed', key: '7', value: '{"f1": 1}' })
  expect(await get('message?topic=typed&offset=0')).toMatchObject({
    key: { text: '7', storedBytes: 6 },
    value: { text: '{"f1":1}', storedBytes: 6 },
  })
})

test('nothing is written in the clear under a rule that encrypts', async () => {
  await rest.register('cards-value', '"string"', {
    ruleSet: { domainRules: [{ name: 'hide', kind: 'TRANSFORM', type: 'ENCRYPT' }] },
  })
  expect(await post('produce', { topic: 'cards', value: '"4111"' })).toContain('hide (ENCRYPT)')
  expect(await run('produce cards --schema', '"4111"\n')).toEqual(['exit 1', expect.stringContaining('hide (ENCRYPT)')])
})

test('a pipe gets a date as a number, unless it asks for logical types', async () => {
  await rest.register('days-value', '{"type":"int","logicalType":"date"}')
  await run('produce days --schema', '"1970-01-03"\n')
  expect(await run('consume days -e --decode')).toEqual(['exit 0', '2'])
  expect(await run('consume days -e --logical-types')).toEqual(['exit 0', '"1970-01-03"'])
})
