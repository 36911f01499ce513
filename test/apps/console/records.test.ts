// The console's endpoints for records, over HTTP: search, tail, transactions, produce, replay and export.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { recordFromJson } from '../../../src/apps/cli/records/record-json.ts'
import type { Message } from '../../../src/apps/console/records/responses.ts'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { ByteSource } from '../../../src/base/lib/byte-source.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { partitionOfKey } from '../../../src/client/partitioner.ts'
import { batchOf, type RecordToProduce } from '../../../src/client/records.ts'
import { type Client, createTopic, produce } from '../../kit/client.ts'
import { bearer, send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { endTransaction, initProducer, whenComplete, write } from '../../kit/transaction-client.ts'
import { searchAll } from './search-all.ts'

const TOKEN = 'a-token-of-some-length'
let broker: TestBroker
let client: Client

beforeAll(async () => {
  broker = await TestBroker.start({
    'millrace.shards': 1,
    'millrace.http.listener': '127.0.0.1:0',
    'millrace.http.token': TOKEN,
    'transaction.state.log.num.partitions': 1,
  })
  client = await broker.connect()
})
afterAll(() => broker.destroy())

async function api(path: string, body?: object, headers: Record<string, string> = bearer(TOKEN)) {
  const options = { headers, ...(body && { body: JSON.stringify(body) }) }
  const { status, text } = await send(broker.httpPort, `/console/api/${path}`, options)
  return { status, ...JSON.parse(text) }
}

async function append(topic: string, partition: number, records: RecordToProduce[], codec: number = Codec.None) {
  const batch = Buffer.from(compressedBatch(batchOf(records), codec, crc32c))
  expect((await produce(client, topic, partition, batch)).errorCode).toBe(0)
}

const offsetsOf = ({ messages }: { messages: readonly Message[] }) => messages.map(({ offset }) => offset)
const header = (key: string, value: string) => ({ key, value: Buffer.from(value) })
const many = (count: number, valueAt: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => ({ value: valueAt(i) }))

test('a search looks in keys, values and headers, in batches of every codec', async () => {
  await createTopic(client, 'places', 1)
  const codecs = [Codec.None, Codec.Gzip, Codec.Snappy, Codec.Lz4, Codec.Zstd]
  const records = [
    { key: 'in Kraków', value: null },
    { key: 'k', value: 'to Kraków.' },
    { value: '', headers: [header('a', 'b'), header('town', 'Kraków')] },
    { value: '', headers: [header('Kraków', '')] },
    { key: 'Kra', value: 'ków KRAKÓW' },
  ]
  for (const codec of codecs) await append('places', 0, records, codec)
  const expected = {
    'text=Kraków': [0, 1, 2, 3],
    'text=Kraków&in=key': [0],
    'text=Kraków&in=value': [1],
    'text=Kraków&in=headers': [2, 3],
    'text=krakÓw&in=value&case=ignore': [1, 4],
    'text=w.&case=ignore': [1],
    'key=Kra&text=KRA': [4],
    'text=Oslo': [],
  }
  for (const [query, rows] of Object.entries(expected)) {
    const found = await searchAll(api, `topic=places&from=oldest&${query}`)
    expect(offsetsOf(found), query).toEqual(codecs.flatMap((_, batch) => rows.map((row) => 5 * batch + row)))
  }
  const { messages } = await searchAll(api, 'topic=places&text=town')
  expect(messages[0]!.headers.map(({ name }) => name)).toEqual(['a', 'town'])
})

test('rare and frequent matches come once each from either end, and the progress adds up', async () => {
  await createTopic(client, 'long', 1)
  const valueAt = (i: number) => `${i % 2999 === 0 ? 'rare' : i % 97 === 0 ? 'often' : ''} ${'x'.repeat(100)}`
  for (let at = 0; at < 20_000; at += 500)
    await append(
      'long',
      0,
      many(500, (i) => valueAt(at + i)),
    )
  for (const text of ['rare', 'often']) {
    const expected = Array.from({ length: 20_000 }, (_, i) => i).filter((i) => valueAt(i).startsWith(text))
    for (const from of ['oldest', 'newest']) {
      const found = await searchAll(api, `topic=long&from=${from}&text=${text}&limit=30`)
      expect(offsetsOf(found)).toEqual(from === 'oldest' ? expected : expected.toReversed())
      expect(found.covered).toBe(20_000)
    }
  }
})

test('a search reaches more partitions than one request does', async () => {
  await createTopic(client, 'wide', 70)
  await Promise.all(Array.from({ length: 70 }, (_, partition) => append('wide', partition, [{ value: 'here' }])))
  const { messages } = await searchAll(api, 'topic=wide&text=here&limit=40')
  expect([messages.length, new Set(messages.map(({ partition }) => partition)).size]).toEqual([70, 70])
})

test('a batch that decompresses to too much is skipped, with a notice', async () => {
  await createTopic(client, 'bomb', 1)
  await append('bomb', 0, [{ value: Buffer.alloc(33 << 20, 'a') }], Codec.Gzip)
  await append('bomb', 0, [{ value: 'after' }])
  for (const from of ['oldest', 'newest']) {
    const found = await searchAll(api, `topic=bomb&text=a&from=${from}`)
    expect([offsetsOf(found), found.problems]).toEqual([[1], [expect.stringMatching(/^partition 0, offsets 0 to 0: /)]])
  }
})

test('a tail begins at the end, and says how much it skips', async () => {
  await createTopic(client, 'live', 2)
  await append('live', 0, [{ value: 'old' }])
  const first = await api('tail?topic=live')
  expect(first).toMatchObject({ messages: [], next: '0:1,1:0' })
  await append('live', 0, many(3, String))
  const second = await api(`tail?topic=live&at=${first.next}`)
  expect([offsetsOf(second), second.remaining]).toEqual([[3, 2, 1], 0])
  await append('live', 1, many(500, String))
  const third = await api(`tail?topic=live&limit=2&at=${second.next}`)
  expect([offsetsOf(third), third.remaining, third.next]).toEqual([[499, 498], 498, '0:4,1:500'])
  expect(offsetsOf(await api(`tail?topic=live&text=333&at=${second.next}`))).toEqual([333])
})

test('records of aborted and open transactions are marked, and copied only on request', async () => {
  await createTopic(client, 'paid', 1)
  const transact = async (value: string, isCommitted?: boolean) => {
    const producer = await initProducer(client, value)
    expect(await write(client, producer, 'paid', [[0, value]])).toEqual([0])
    if (isCommitted === undefined) return producer
    await endTransaction(client, producer, isCommitted)
    await whenComplete(client, value)
    return producer
  }
  const marks = async () =>
    (await searchAll(api, 'topic=paid&from=oldest')).messages.map((each) => `${each.value!.text}: ${each.transaction}`)
  await transact('a', true)
  await transact('b', false)
  const open = await transact('c')
  await transact('d', false)
  await transact('e', true)
  expect(await marks()).toEqual(['a: undefined', 'b: aborted', 'c: open', 'd: aborted', 'e: undefined'])
  expect(await api('message?topic=paid&offset=2')).toMatchObject({ transaction: 'aborted' })
  const refusal = { status: 400, error: expect.stringContaining('offset 2 of partition 0 is in an aborted') }
  expect(await api('export?topic=paid&records=0:0,0:2')).toMatchObject(refusal)
  expect(await api('replay', { topic: 'paid', records: '0:0,0:2' })).toMatchObject(refusal)
  expect((await api('export?topic=paid&records=0:4&format=csv')).text).toContain(',open,"","c",')
  await endTransaction(client, open, true)
  await whenComplete(client, 'c')
  expect((await api('replay', { topic: 'paid', records: '0:2', uncommitted: 'yes' })).status).toBe(200)
  expect((await marks()).slice(2)).toEqual(['c: undefined', 'd: aborted', 'e: undefined', 'b: undefined'])
})

test('produce writes keys, headers and tombstones, and needs the token from this site', async () => {
  await createTopic(client, 'made', 5)
  const record = { topic: 'made', key: 'ké', value: '', headers: [{ key: 'h', value: 'v' }, { key: 'none' }] }
  const partition = partitionOfKey(Buffer.from('ké'), 5)
  expect(await api('produce', record)).toEqual({ status: 200, partition, offset: 0 })
  expect(await api('produce', { topic: 'made', tombstone: 'yes', partition })).toMatchObject({ offset: 1 })
  const wrong = [
    {},
    { value: 'v', tombstone: 'yes' },
    { value: 1 },
    { value: '', partition: 5 },
    { value: '', headers: [null] },
  ]
  for (const each of wrong) expect((await api('produce', { topic: 'made', ...each })).status).toBe(400)
  expect((await api('produce', { ...record, topic: 'nowhere' })).status).toBe(409)
  for (const what of ['produce', 'replay']) {
    const body = { ...record, records: `${partition}:0` }
    expect((await api(what, body, {})).status).toBe(401)
    expect((await api(what, body, { ...bearer(TOKEN), 'sec-fetch-site': 'cross-site' })).status).toBe(403)
  }
  expect((await searchAll(api, 'topic=made&from=oldest')).messages).toMatchObject([
    { key: { text: 'ké' }, value: { text: '' }, headers: [{ name: 'h', value: { text: 'v' } }, { value: null }] },
    { key: null, value: null },
  ])
})

test('a replay and an export as JSON lines keep every byte, in portions', async () => {
  await Promise.all([createTopic(client, 'source', 1), createTopic(client, 'copy', 1)])
  const records = [
    { key: Buffer.of(0xff, 0), value: Buffer.from('{"n":12345678901234567890}\n'), headers: [header('é', '\0')] },
    { key: null, value: null, headers: [] },
    ...Array.from({ length: 6 }, (_, i) => ({ key: null, value: Buffer.alloc(900_000, `${i}`), headers: [] })),
  ]
  for (const record of records) await append('source', 0, [record])
  const all = records
    .map((_, offset) => `0:${offset}`)
    .reverse()
    .join()
  const first = await api('replay', { topic: 'source', to: 'copy', records: all })
  expect([first.written.length, first.rest]).toEqual([7, '0:7'])
  expect(await api('replay', { topic: 'source', to: 'copy', records: first.rest })).toMatchObject({ rest: null })
  const text = (await api(`export?topic=copy&records=${all}`)).text + (await api('export?topic=copy&records=0:7')).text
  const read = text
    .trimEnd()
    .split('\n')
    .map((line: string) => recordFromJson(ByteSource.ofText(line)))
  const exactly = (list: typeof records) =>
    list.map(({ key, value, headers }) => [key?.toString('hex'), value?.toString('latin1'), headers])
  expect(exactly(read)).toEqual(exactly(records))
  expect(await api('export?topic=copy&records=0:1,0:8')).toMatchObject({
    status: 409,
    error: expect.stringContaining('offset 8'),
  })
})

test('hostile text stays text in a CSV file', async () => {
  await createTopic(client, '-csv', 1)
  const cells = [
    ['=1+1', `"'=1+1"`],
    [' @SUM(A1)', `"' @SUM(A1)"`],
    ['\t-2', `"'\t'-2"`],
    ['＝1', `"'＝1"`],
    ['0012345678901234567890', `"'0012345678901234567890"`],
    ['a","=1', '"a"",""=1"'],
    ['a;=1;" +1\r\n=2', `"a;'=1;'"" +1\r\n'=2"`],
    ['Kraków {"a":1}', '"Kraków {""a"":1}"'],
  ] as const
  await append('-csv', 0, [
    ...cells.map(([text]) => ({ key: text, value: text, timestampMs: 0 })),
    { key: Buffer.of(0xff), value: 'x'.repeat(40_000), timestampMs: 0, headers: [header('=a', 'b;=1')] },
  ])
  const records = Array.from({ length: 9 }, (_, offset) => `0:${offset}`)
  const start = (offset: number) => `"'-csv",0,${offset},1970-01-01T00:00:00.000Z,`
  expect((await api(`export?topic=-csv&format=csv&records=${records}`)).text).toBe(
    [
      '\ufefftopic,partition,offset,timestamp,transaction,key,value,headers,notes',
      ...cells.map(([, cell], offset) => `${start(offset)},${cell},${cell},"",""`),
      `${start(8)},"ff","${'x'.repeat(16_000)}","[{""key"":""=a"",""value"":""b;'=1""}]","key is hexadecimal, value is cut from 40000 bytes"`,
      '',
    ].join('\r\n'),
  )
})
