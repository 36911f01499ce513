// The formats and ranges of `millrace produce` and `millrace consume`, and `millrace perf`, against a cluster in
// memory.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'
import { hasProgram, run as runProgram } from '../../../kit/run.ts'
import { millrace as run, type Session } from '../millrace.ts'

type Package = typeof import('../../../../src/index.ts')
const { Cluster } = (await import(new URL('../../../../dist/esm/index.js', import.meta.url).href)) as Package
const cluster = await Cluster.start({ memory: true, topics: [{ name: 'load', partitions: 6 }] })
const directory = temporaryDirectory('options')
afterAll(() => Promise.all([cluster.close(), removeDirectory(directory)]))

const millrace = (line: string, input: Session['input'] = []) => run(line, cluster.bootstrap, { input })
const printed = async (line: string) => (await millrace(line)).slice(1)
const jsonOf = async (line: string) =>
  JSON.parse((await printed(`${line} --json`)).filter((each) => !each.startsWith('! ')).join(''))

test("kcat's and rpk's fields are printed, and kcat prints the same", async ({ skip }) => {
  const records = [
    {
      key: 'k',
      value: 'tea',
      timestamp: 1000,
      headers: [
        { key: 'a', value: '1' },
        { key: 'b', value: '2' },
      ],
    },
    { value: null, timestamp: 2000 },
  ]
  await millrace('produce shown --json --force', [records.map((each) => JSON.stringify(each)).join('\n')])
  const kcats = '%t|%p|%o|%k|%K|%s|%S|%T|%h|\\x41\\t%%\\n'
  const expected = ['shown|0|0|k|1|tea|3|1000|a=1,b=2|A\t%', 'shown|0|1||-1||-1|2000||A\t%']
  expect(await printed(`consume shown -e --format ${kcats}`)).toEqual(expected)
  expect(
    await printed(
      'consume shown -n 1 -e -F %i|%v{hex}|%v{base64}|%V{hex16}|%d{iso}|%H%h{<%k:%v{hex}>}%{%}%R%o{little16}',
    ),
  ).toEqual(['1|746561|dGVh|0003|1970-01-01T00:00:01.000Z|2<a:31><b:32>{}\0\0\0\x03\0\0'])
  expect(await printed('consume shown -n 1 -e --encoding hex --show topic,key')).toEqual(['shown\t6b\t746561'])
  skip(!hasProgram('kcat'))
  const kcat = await runProgram(['kcat', '-C', '-e', '-q', '-b', cluster.bootstrap, '-t', 'shown', '-f', kcats])
  expect(kcat.stdout.trimEnd().split('\n')).toEqual(expected)
})

test.each([
  ['consume t -F %q', /%q is not one of/],
  ['consume t -F %v{rot13}', /takes \{hex\} or \{base64\}/],
  ['consume t -F %v{hex', /not closed/],
  ['consume t -F \\q', /is not one of \\n/],
  ['consume t t', /names a topic again/],
  ['produce t -F %k%v', /Nothing separates/],
  ['produce t -F %V:%v', /%V is not one of/],
  ['produce t --file nowhere', /nowhere cannot be read: ENOENT/],
  ['produce t --key zz --tombstone --encoding hex', /not hex/],
])('%s is refused', async (line, message) => {
  expect(await millrace(line)).toEqual(expect.arrayContaining(['exit 1', expect.stringMatching(message)]))
})

test('lines are split by a format and decoded, and one that does not fit is named', async () => {
  const lines = ['7 [a] AAE=;\n', '\n', '8 [b]] ;\n', '9 c AA==;\n']
  await millrace('topic create split --config retention.ms=-1')
  expect(await millrace('produce split -Z -F %T\\x20[%k]\\x20%v{base64};\\n', lines)).toEqual([
    ...['exit 1', 'split: 2 records written', '! millrace: line 4: it lacks the " [" of --format'],
  ])
  await millrace('produce split --encoding hex -k :', ['6b:FF00\n'])
  expect(await printed('consume split -e -F %k,%S,%v{hex}\\n')).toEqual(['a,2,0001', 'b],-1,', 'k,2,ff00'])
  expect(await millrace('produce split --encoding base64', ['not base64!\n'])).toContain(
    '! millrace: line 1: it is not base64 in one alphabet, with right padding or none',
  )
})

test('a file is one record with all its bytes, a key is fixed, and a tombstone deletes it', async () => {
  writeFileSync(join(directory, 'file'), Buffer.from('efbbbf0d0a00ff0a', 'hex'))
  await millrace(`produce whole --key logo --file ${join(directory, 'file')}`)
  await millrace('produce whole --key logo', ['a line\n'])
  await millrace('produce whole --key logo --tombstone', ['never read\n'])
  expect(await printed('consume whole -e -F %k,%S,%v{hex}\\n')).toEqual([
    'logo,8,efbbbf0d0a00ff0a',
    'logo,6,61206c696e65',
    'logo,-1,',
  ])
})

test.each(['gzip', 'snappy', 'lz4', 'zstd'])('batches are compressed with %s', async (codec) => {
  const line = 'a kettle '.repeat(1000)
  await millrace(`produce ${codec} --compression ${codec}`, [`${line}\n`])
  expect(await printed(`consume ${codec} -e`)).toEqual([line])
  expect((await jsonOf(`perf consume ${codec}`)).bytes).toBeLessThan(1000)
})

test('several topics are read up to an offset or a time, also in a group', async () => {
  for (const topic of ['east', 'west'])
    await millrace(`produce ${topic} --force -F %T:%v`, ['1000:a\n2000:b\n3000:c\n'])
  const read = async (more: string) => (await printed(`consume east west -F %t%v\\n ${more}`)).sort().join()
  expect(await read('--until 2')).toBe('easta,eastb,westa,westb')
  expect(await read('--from 1 --until 1970-01-01T00:00:03Z')).toBe('eastb,westb')
  expect(await read('--until 99 --from -1')).toBe('eastc,westc')
  expect([await read('--group both --until -2'), await read('--group both -e')]).toEqual([
    'easta,westa',
    'eastb,eastc,westb,westc',
  ])
})

test('perf consume finds exactly what perf produce has counted, also after an error', async () => {
  await cluster.failNext('Produce', 'NOT_ENOUGH_REPLICAS')
  const produced = await jsonOf(
    'perf produce load --records 5003 --record-bytes 100 --batch-bytes 4000 --in-flight 2 -z lz4',
  )
  expect(produced).toMatchObject({ records: 5003, bytes: 500_300, retries: 1, latencyOf: 'produce' })
  expect(produced.latencyMs.p50).toBeLessThanOrEqual(produced.latencyMs.max)
  expect(await jsonOf('perf consume load')).toMatchObject({ records: 5003, latencyOf: 'fetch' })
  expect(await printed('perf consume load -n 1')).toEqual([
    expect.stringMatching(/ records in .* MB\/s$/),
    expect.stringMatching(/^fetch latency in ms: p50 /),
  ])
})

test('with a rate, a stall shows in the requests that it has delayed; from the end, latencies are end to end', async () => {
  await millrace('produce paced', ['first\n'])
  expect(await millrace('perf produce paced')).toEqual(['exit 1', expect.stringMatching(/has had records.*--force/)])
  await cluster.delayNext('Produce', 400)
  const { latencyMs } = await jsonOf('perf produce paced --force --rate 200 --records 40 --in-flight 1 --acks 1')
  expect(latencyMs.p50).toBeGreaterThan(200)
  const [followed] = await Promise.all([
    jsonOf('perf consume paced --from end --seconds 1'),
    millrace('perf produce paced --force --rate 50 --warm-up 1 -n 1'),
  ])
  expect(followed).toMatchObject({ latencyOf: 'end-to-end', latencyMs: { p99: expect.any(Number) } })
})

test('with a rate, the records that a stall has delayed share requests', async () => {
  await millrace('topic create batched')
  await cluster.delayNext('Produce', 400)
  expect(await jsonOf('perf produce batched --rate 1000 --records 300 --record-bytes 1 --in-flight 1')).toMatchObject({
    records: 300,
  })
  const { records, bytes } = await jsonOf('perf consume batched')
  // A record has 9 bytes at most, and the header of a batch 61.
  expect([records, bytes <= 300 * 9 + 3 * 61]).toEqual([300, true])
})
