// `millrace produce` and `millrace consume` against brokers in memory.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Client } from '../../../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'
import { endTransaction, initProducer, whenComplete, write } from '../../../kit/transaction-client.ts'
import { millrace as run, type Session } from '../millrace.ts'
import { feeding, following } from './running.ts'

type Package = typeof import('../../../../src/index.ts')
const { Broker } = (await import(new URL('../../../../dist/esm/index.js', import.meta.url).href)) as Package
let broker: Awaited<ReturnType<typeof Broker.start>>

beforeAll(async () => {
  broker = await Broker.start({ memory: true, settings: { 'group.initial.rebalance.delay.ms': 0 } })
})
afterAll(() => broker.close())

const millrace = (line: string, session?: Session) => run(line, broker.bootstrap, session)
const isNew = (topic: string) => `! millrace: ${topic} is a new topic, with 1 partition`

test('lines become records of a new topic, and come back in order', async () => {
  const input = ['one\ntw', 'o\n\nfour, with ümlaut']
  expect(await millrace('produce numbers', { input })).toEqual([
    'exit 0',
    isNew('numbers'),
    'numbers: 4 records written',
  ])
  expect(await millrace('consume numbers --from beginning --count 2')).toEqual(['exit 0', 'one', 'two'])
  const all = await millrace('consume numbers --until-end --show offset')
  expect(all.map((line) => Buffer.from(line, 'latin1').toString())).toEqual([
    ...['exit 0', '0\tone', '1\ttwo', '2\t', '3\tfour, with ümlaut'],
  ])
  expect(await millrace('consume numbers --from -1 --count 1 --show partition,offset')).toEqual([
    ...['exit 0', '0\t3\tfour, with Ã¼mlaut'],
  ])
})

test('a byte order mark and CRLF are stripped, and what is not UTF-8 needs --raw', async () => {
  const input = [Buffer.concat([Buffer.from([0xef, 0xbb, 0xbf]), Buffer.from('a\r\nb\r\n'), Buffer.from([0xe9, 0x0a])])]
  const remedy = 'save it as UTF-8, or add --raw to keep its bytes'
  expect(await millrace('produce saved', { input })).toEqual([
    ...['exit 1', isNew('saved'), 'saved: 2 records written', `! millrace: line 3 is not UTF-8: ${remedy}`],
  ])
  const json = await millrace('produce saved --raw --json', { input: [Buffer.from('{"value":"caf\xe9"}', 'latin1')] })
  expect(json.at(-1)).toMatch(/^! millrace: line 1: it is not UTF-8/)
  await millrace('produce saved --raw', { input: [Buffer.from([0xe9, 0x0a])] })
  expect(await millrace('consume saved --until-end')).toEqual(['exit 0', 'a', 'b', '\xe9'])
  expect(await millrace('consume saved --until-end', { isShown: true })).toEqual(['exit 0', 'a', 'b', '\\xe9'])
  for (const text of ['\ufeffa\n', 'no mark\r\n']) {
    expect(await millrace('produce saved', { input: [Buffer.from(text, 'utf16le')] })).toEqual([
      ...['exit 1', 'saved: 0 records written'],
      `! millrace: line 1 is not UTF-8, but has zero bytes as in UTF-16: ${remedy}`,
    ])
  }
})

test('control characters in records are escaped on a terminal', async () => {
  await millrace('produce traps', { input: ['\x1b[2Jgone\tback\n'] })
  expect(await millrace('consume traps --until-end', { isShown: true })).toEqual(['exit 0', '\\x1b[2Jgone\\x09back'])
  expect(await millrace('consume traps --until-end')).toEqual(['exit 0', '\x1b[2Jgone\tback'])
})

test('keys decide the partition, as with Kafka, and a line without one is rejected after those before it', async () => {
  await millrace('topic create orders --partitions 3')
  const input = ['a:1\nb:2\na:3\nnothing\nc:4\n']
  expect(await millrace('produce orders --key-separator :', { input })).toEqual([
    ...['exit 1', 'orders: 3 records written', "! millrace: line 4: it has no ':' after a key"],
  ])
  const [exit, ...records] = await millrace('consume orders --until-end --show partition,key')
  expect(exit).toBe('exit 0')
  expect(records.sort()).toEqual(['1\ta\t1', '1\ta\t3', '2\tb\t2'])
  expect(await millrace('produce orders --partition 7', { input: ['x\n'] })).toEqual([
    'exit 1',
    'orders: 0 records written',
    '! millrace: line 1: orders has no partition 7 (UNKNOWN_TOPIC_OR_PARTITION)',
  ])
})

test('the spellings of the Kafka console tools are accepted', async () => {
  expect(await millrace('produce tabs --key-separator \\t', { input: ['a\t1\n \nb\t2\n\n'] })).toEqual([
    ...['exit 0', isNew('tabs'), 'tabs: 2 records written'],
  ])
  expect(await millrace('consume tabs --from-beginning --max-messages 1 --show key')).toEqual(['exit 0', 'a\t1'])
})

test('a topic is copied by JSON, whatever its records hold', async () => {
  const odd = {
    key: { base64: '/w==' },
    value: null,
    headers: [{ key: 'trace', value: '7' }],
    timestamp: 1000,
    partition: 0,
  }
  const input = [`${JSON.stringify(odd)}\n{"key":"k","value":"text"}\n`]
  for (const topic of ['source', 'copy']) await millrace(`topic create ${topic} --config retention.ms=-1`)
  expect(await millrace('produce source --json', { input })).toEqual(['exit 0', 'source: 2 records written'])
  const [, ...lines] = await millrace('consume source --until-end --json')
  expect(JSON.parse(lines[0]!)).toEqual({ topic: 'source', offset: 0, ...odd })
  await millrace('produce copy --json', { input: [lines.join('\n')] })
  const [, ...copied] = await millrace('consume copy --until-end --json')
  expect(copied.map((line) => ({ ...JSON.parse(line), topic: 'source' }))).toEqual(
    lines.map((line) => JSON.parse(line)),
  )
  expect(await millrace('produce copy --json', { input: ['{"key":"k"}\n'] })).toEqual([
    ...['exit 1', 'copy: 0 records written', "! millrace: line 1: it has no 'value'; use null for a tombstone"],
  ])
})

test('a consumer prints new records until Ctrl-C', async () => {
  await millrace('topic create news')
  const consumer = following('consume news --from 0', broker.bootstrap)
  for (const line of ['first', 'second']) {
    await millrace('produce news', { input: [`${line}\n`] })
    await consumer.sees(line)
  }
  expect(await consumer.interrupt()).toEqual(['exit 0', 'first', 'second'])
})

test('a group resumes at its committed offsets in every partition', async () => {
  await millrace('topic create work --partitions 2')
  await millrace('produce work --partition 0', { input: ['a\nb\n'] })
  await millrace('produce work --partition 1', { input: ['c\nd\n'] })
  const [, ...first] = await millrace('consume work --group crew --count 3')
  const [, ...rest] = await millrace('consume work --group crew --until-end')
  expect([...first, ...rest].sort()).toEqual(['a', 'b', 'c', 'd'])
  expect(await millrace('consume work --group crew --until-end')).toEqual(['exit 0'])
  expect((await millrace('group describe crew'))[2]).toMatch(/^crew +work +0 +2 +2 +0/)
})

test('a missing partition, topic or broker, and a record that is too large, are reported', async () => {
  expect(await millrace('consume numbers:0,7')).toEqual(['exit 1', '! millrace: numbers has no partition 7'])
  expect((await millrace('produce long', { input: ['x'.repeat(2_000_000)] })).at(-1)).toMatch(
    /^! millrace: line 1: its 2\d{6} bytes are too many for long: .* --topic long max.message.bytes=…`$/,
  )
  expect(await millrace('consume nothing --until-end')).toEqual([
    ...['exit 1', '! millrace: there is no topic nothing (UNKNOWN_TOPIC_OR_PARTITION)'],
  ])
  expect(await run('produce numbers', '127.0.0.1:1')).toEqual([
    ...['exit 1', '! millrace: cannot connect to 127.0.0.1:1: connection refused'],
  ])
})

test('only committed records are read unless read_uncommitted is set, and the end is after an open transaction', async () => {
  await millrace('topic create payments')
  const client = await Client.connect(broker.port)
  const begin = async (value: string) => {
    const producer = await initProducer(client, 'till')
    await write(client, producer, 'payments', [[0, value]])
    return producer
  }
  for (const value of ['paid', 'aborted', 'paid too']) {
    await endTransaction(client, await begin(value), value !== 'aborted')
    await whenComplete(client, 'till')
  }
  const open = await begin('open')
  await millrace('produce payments', { input: ['after\n'] })
  expect(await millrace('consume payments --until-end --isolation-level read_uncommitted')).toEqual([
    ...['exit 0', 'paid', 'aborted', 'paid too', 'open', 'after'],
  ])

  const start = (how: string) => following(`consume payments --until-end${how}`, broker.bootstrap)
  const [stopped, ...waiting] = ['', '', ' --group tills'].map(start)
  await Promise.all([stopped!, ...waiting].map((each) => each.sees('paid too')))
  const notice = '! millrace: payments-0: waiting for the transaction that is open at offset 6'
  expect(await stopped!.interrupt()).toEqual([
    ...['exit 1', 'paid', 'paid too', notice],
    '! millrace: the output is incomplete: the command was stopped before the end',
  ])
  await endTransaction(client, open, true)
  client.close()
  for (const { ended } of waiting) expect(await ended).toEqual(['exit 0', 'paid', 'paid too', 'open', 'after', notice])
  expect((await millrace('group describe tills'))[2]).toMatch(/^tills +payments +0 +8 /)
})

test("with LogAppendTime a record has the broker's time, and headers are text", async () => {
  await millrace('topic create stamped --config message.timestamp.type=LogAppendTime')
  const beforeMs = Date.now()
  await millrace('produce stamped --json -H trace=abc -H tries=7', { input: ['{"value":"a","timestamp":1000}\n'] })
  const [time, headers] = (await millrace('consume stamped --until-end --show time,headers'))[1]!.split('\t')
  expect(Date.parse(time!)).toBeGreaterThanOrEqual(beforeMs)
  expect(headers).toBe('trace=abc,tries=7')
})

test('an offset past the end is waited for', async () => {
  await millrace('topic create short --partitions 2')
  await millrace('produce short --partition 0', { input: ['a\nb\nc\n'] })
  expect(await millrace('consume short --from 2 --until-end')).toEqual([
    ...['exit 0', 'c', '! millrace: short-1: it ends at offset 0: there is no offset 2'],
  ])
  const consumer = following('consume short --from 2 --count 2', broker.bootstrap)
  await consumer.sees('c')
  await millrace('produce short --partition 1', { input: ['d\ne\nf\n'] })
  expect(await consumer.ended).toEqual([
    'exit 0',
    'c',
    'f',
    '! millrace: short-1: it ends at offset 0: waiting for offset 2',
  ])
})

test.concurrent('a partition that is added is read from its beginning, alone and in a group', async () => {
  await millrace('produce growing', { input: ['old\nlast\n'] })
  const consumers = ['', ' --group growers'].map((how) =>
    following(`consume growing --from -1 --count 3${how}`, broker.bootstrap),
  )
  await Promise.all(consumers.map((each) => each.sees('last')))
  await millrace('topic alter growing --partitions 2')
  await millrace('produce growing --partition 1', { input: ['a\nb\n'] })
  for (const { ended } of consumers) expect(await ended).toEqual(['exit 0', 'last', 'a', 'b'])
})

test.concurrent('a topic is deleted and created again: its consumer fails, and its producer continues', async () => {
  await millrace('topic create reborn')
  const producer = feeding('produce reborn', broker.bootstrap)
  const consumer = following('consume reborn --from beginning', broker.bootstrap)
  producer.write('old\n')
  await consumer.sees('old')
  await millrace('topic delete reborn')
  await millrace('topic create reborn')
  expect((await consumer.ended).at(-1)).toBe('! millrace: reborn was deleted and created again')
  producer.write('new\n')
  expect(await producer.end()).toContain('reborn: 2 records written')
  expect(await millrace('consume reborn --until-end')).toEqual(['exit 0', 'new'])
})

test.concurrent.each(['is closed', 'is full at Ctrl-C'])(
  'a member whose pipe %s leaves, and commits nothing unwritten',
  async (how) => {
    const name = how.replaceAll(' ', '-')
    await millrace(`produce ${name}`, { input: [`${'x'.repeat(500_000)}\n`] })
    const program = fileURLToPath(new URL('../../../../dist/cli/millrace.js', import.meta.url))
    const child = spawn(process.execPath, [program, 'consume', name, '--group', name, '-b', broker.bootstrap])
    await once(child.stdout, 'readable')
    if (how === 'is closed') child.stdout.destroy()
    else child.kill('SIGINT')
    expect(await once(child, 'exit')).toEqual([0, null])
    expect((await millrace('group list')).find((line) => line.startsWith(name))).toContain('Empty')
    expect((await millrace(`consume ${name} --group ${name} --until-end`))[1]).toHaveLength(500_000)
  },
)

test('short runs without keys spread over the partitions', async () => {
  await millrace('topic create jobs --partitions 8')
  // The chance that all go to one partition is one in eight billion.
  for (let run = 0; run < 12; run++) await millrace('produce jobs', { input: ['job\n'] })
  const [, ...records] = await millrace('consume jobs --until-end --show partition')
  expect(records).toHaveLength(12)
  expect(new Set(records).size).toBeGreaterThan(1)
})

test('a copy into fewer partitions is complete, and blank lines count only for line numbers', async () => {
  await millrace('topic create narrow')
  const copied = [0, 2, 2].map((partition, offset) =>
    JSON.stringify({ topic: 'wide', partition, offset, value: { offset } }),
  )
  expect(
    await millrace('produce narrow --json', { input: [`${copied.join('\n\n')}\n{"partition":2,"value":1}`] }),
  ).toEqual([
    'exit 1',
    'narrow: 3 records written',
    '! millrace: line 6: narrow has no partition 2 (UNKNOWN_TOPIC_OR_PARTITION)',
  ])
  expect(await millrace('consume narrow --until-end')).toEqual([
    'exit 0',
    '{"offset":0}',
    '{"offset":1}',
    '{"offset":2}',
  ])
})

test('a producer waits a moment for a topic that is reported as unknown, as Apache Kafka does while it creates one', async () => {
  const strict = await Broker.start({ memory: true, settings: { 'auto.create.topics.enable': false } })
  const produced = run('produce late', strict.bootstrap, { input: ['a\n'] })
  expect(await run('consume late', strict.bootstrap)).toContain('exit 1')
  await run('topic create late', strict.bootstrap)
  expect(await produced).toEqual(['exit 0', isNew('late'), 'late: 1 records written'])
  await strict.close()
})

test('an export that lacks deleted records fails after the rest, and one whose reader has had enough does not', async () => {
  await millrace('produce trimmed', { input: [`a\nb\n${'x'.repeat(500_000)}\n`] })
  await millrace('topic delete-records trimmed --before 1')
  expect(await millrace('consume trimmed --from 0 --until 2')).toEqual([
    ...['exit 1', 'b', '! millrace: trimmed-0: offsets 0 to 0 are deleted: resuming at 1'],
    '! millrace: the output is incomplete: the log has lost records that it needs',
  ])
  const program = fileURLToPath(new URL('../../../../dist/cli/millrace.js', import.meta.url))
  const child = spawn(process.execPath, [program, 'consume', 'trimmed', '--until-end', '-b', broker.bootstrap])
  await once(child.stdout, 'readable')
  child.stdout.destroy()
  expect(await once(child, 'exit')).toEqual([0, null])
})

const copyOf = (partition: number, more = {}) =>
  `${JSON.stringify({ topic: 'old', partition, offset: 0, value: 'v', ...more })}\n`

test('a copy creates no topic', async () => {
  expect(await millrace('produce mistyped --json', { input: [copyOf(0)] })).toEqual([
    ...['exit 1', 'mistyped: 0 records written', expect.stringContaining('`millrace topic create mistyped`')],
  ])
  expect((await millrace('topic list')).join()).not.toContain('mistyped')
})

test('a copy whose keys belong in other partitions is refused before its first record, until a rule is named', async () => {
  // With three partitions, a belongs in 1 and b in 2.
  const input = [copyOf(1, { key: 'a' }) + copyOf(0, { key: 'b' })]
  await millrace('topic create placed --partitions 3')
  expect(await millrace('produce placed --json', { input })).toEqual([
    ...['exit 1', 'placed: 0 records written', expect.stringMatching(/line 2: .* placed-2: add --place-by murmur2/)],
  ])
  for (const rule of ['murmur2', 'partition']) await millrace(`produce placed --json --place-by ${rule}`, { input })
  const [, ...records] = await millrace('consume placed --until-end --format %p%k\\n')
  expect(records.sort()).toEqual(['0b', '1a', '1a', '2b'])
})

test('`topic alter` and `apply` add partitions to a topic with keys only by force', async () => {
  const directory = temporaryDirectory('keyed')
  onTestFinished(() => removeDirectory(directory))
  writeFileSync(`${directory}/topics.yaml`, 'topics: { keyed: { partitions: 3 } }')
  await millrace('produce keyed --key k', { input: ['v\n'] })
  for (const line of ['topic alter keyed --partitions 2', `apply ${directory}/topics.yaml --yes`]) {
    expect((await millrace(line)).join()).toMatch(/^exit 1.*keyed has keys.*topic grow.*--force/)
    expect(await millrace(`${line} --force`)).toContain('exit 0')
  }
})

test('a record that retention would delete at once is refused, with the line to go on from', async () => {
  const old = copyOf(0, { timestamp: Date.now() - 8 * 86_400_000, key: 'k' })
  await millrace('topic create weekly')
  await millrace('topic create compacted --config cleanup.policy=compact')
  const producer = feeding('produce weekly --json', broker.bootstrap)
  producer.write(copyOf(0))
  await millrace('consume weekly --from 0 --count 1')
  producer.write(copyOf(0) + old)
  expect(await producer.end()).toEqual([
    ...['exit 1', 'weekly: 1 records written', expect.stringMatching(/line 3: .*retention.ms=-1.* from line 2$/)],
  ])
  for (const words of ['weekly --force', 'compacted'])
    expect(await millrace(`produce ${words} --json`, { input: [old] })).toContain('exit 0')
})

test('a time of delivery that is not decimal digits is refused, as an option and in JSON', async () => {
  const refusal = expect.stringContaining('millrace-deliver-at takes milliseconds since 1970')
  const headers = [{ key: 'millrace-deliver-at', value: '2030-01-01T00:00:00Z' }]
  expect(await millrace('produce due -H millrace-deliver-at=2030-01-01', { input: ['a\n'] })).toEqual([
    'exit 1',
    refusal,
  ])
  expect(await millrace('produce due -H millrace-deliver-at=1900000000000', { input: ['a\n'] })).toContain('exit 0')
  expect(await millrace('produce due --json', { input: [copyOf(0, { headers })] })).toEqual([
    ...['exit 1', 'due: 0 records written', refusal],
  ])
})

test("a topic that has grown twice is printed with each key's records in order", async () => {
  const keys = Array.from({ length: 40 }, (_, i) => `k${i}`)
  const produce = (value: string) =>
    millrace('produce grown -k :', { input: [keys.map((key) => `${key}:${value}\n`).join('')] })
  await millrace('topic create grown')
  // The first partition takes several fetches.
  await produce('0'.repeat(100_000))
  for (const value of ['1', '2']) {
    expect(await millrace('topic grow grown --times 2 --hash murmur2 --force')).toContain('exit 0')
    await produce(value)
  }
  for (const range of ['--until-end', '--from beginning --count 120']) {
    const [, ...lines] = await millrace(`consume grown ${range} --format %k:%s\\n`)
    const valuesOf = (key: string) => lines.flatMap((line) => line.match(`^${key}:(.)`)?.[1] ?? []).join('')
    expect(new Set(keys.map(valuesOf))).toEqual(new Set(['012']))
  }
  const [exit, ...ofChild] = await millrace('consume grown:3 --until-end')
  expect([exit, ...new Set(ofChild)]).toEqual(['exit 0', '2'])
}, 60_000)

test('a producer whose topic is deleted reports its count and the reason', async () => {
  await millrace('topic create doomed')
  const producer = feeding('produce doomed', broker.bootstrap)
  producer.write('a\n')
  await millrace('consume doomed --from 0 --count 1')
  await millrace('topic delete doomed')
  producer.write('b\n')
  expect((await producer.end()).filter((line) => !line.includes('still retrying'))).toEqual([
    ...['exit 1', 'doomed: 1 records written', expect.stringMatching(/^! millrace: doomed was deleted/)],
  ])
}, 60_000)

test.each([
  ['max.message.bytes=1000', { value: 'x'.repeat(1000) }],
  ['message.timestamp.after.max.ms=60000', { timestamp: Date.now() + 3_000_000 }],
  ['message.timestamp.before.max.ms=60000', { timestamp: Date.now() - 3_000_000 }],
  ['cleanup.policy=compact', { key: null }],
])('a line that a topic with %s refuses is named, and no later one is written', async (config, odd) => {
  const [topic, value] = config.split('=')
  const line = (more = {}) => `${JSON.stringify({ key: 'k', value: 'v', ...more })}\n`
  await millrace(`topic create ${topic} --partitions 3 --config ${config}`)
  const producer = feeding(`produce ${topic} --json`, broker.bootstrap)
  producer.write(line())
  await millrace(`consume ${topic} --from 0 --count 1`)
  producer.write(line(odd) + line({ key: 'b' }))
  const refusal = new RegExp(`line 2: .*${value === 'compact' ? 'no key' : `${topic}=`}.* from line 2$`)
  expect(await producer.end()).toEqual(['exit 1', `${topic}: 1 records written`, expect.stringMatching(refusal)])
})

test('a record is measured as the broker does: with its batch, and after its compression', async () => {
  await millrace('topic create tight --config max.message.bytes=1000')
  const exitOf = async (bytes: number, options = '') =>
    (await millrace(`produce tight${options}`, { input: ['x'.repeat(bytes)] })).join()
  expect(await exitOf(930)).toMatch(/^exit 0/)
  expect(await exitOf(931)).toMatch(/^exit 1.*line 1: its 1001 bytes/)
  expect(await exitOf(5000, ' -z gzip')).toMatch(/^exit 0/)
  await millrace('config set --topic tight compression.type=uncompressed')
  expect(await exitOf(5000, ' -z gzip')).toMatch(/^exit 1.*line 1: its 5070 bytes/)
})

test('`topic alter` finds keys far from the end, and needs no force without any', async () => {
  const keyed = { input: ['k:v\n'] }
  const bare = { input: ['v\n'.repeat(5000)] }
  await millrace('produce early-keys -k :', keyed)
  for (const topic of ['early-keys', 'middle-keys', 'no-keys']) await millrace(`produce ${topic}`, bare)
  await millrace('produce middle-keys -k :', keyed)
  await millrace('produce middle-keys', bare)
  for (const topic of ['early-keys', 'middle-keys'])
    expect((await millrace(`topic alter ${topic} --partitions 2`)).join()).toMatch(/^exit 1.*has keys/)
  expect(await millrace('topic alter no-keys --partitions 2')).toContain('exit 0')
})
