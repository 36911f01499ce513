// A topics.yaml as people save and type it is read rightly, or refused with the line and the cause.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { deletedBy } from '../../../../src/apps/cli/apply/deleted-data.ts'
import { wantedOf } from '../../../../src/apps/cli/apply/wanted.ts'
import { readYaml } from '../../../../src/apps/cli/apply/yaml-value.ts'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'

const root = temporaryDirectory('yaml')
afterAll(() => removeDirectory(root))

async function read(content: string | Buffer) {
  writeFileSync(join(root, 'f'), content)
  return wantedOf(await readYaml(join(root, 'f')))
}

const SAMPLE =
  'topics:\n  orders:\n    partitions: 3\nacls:\n  - principal: User:zoë\n    group: café\n    operation: Read\n'

test.each<[string, string | Buffer]>([
  ['a byte order mark and CRLF', `\ufeff${SAMPLE.replaceAll('\n', '\r\n')}`],
  ['CR', SAMPLE.replaceAll('\n', '\r')],
  [
    'comments in ISO-8859-1',
    Buffer.from(`${Buffer.from(SAMPLE).toString('latin1').replaceAll('\n', ' # für\n')}`, 'latin1'),
  ],
  ['trailing blanks', SAMPLE.replaceAll('\n', ' \t\n')],
  ['another case of an operation', SAMPLE.replace('Read', 'READ')],
])('a file with %s reads the same', async (_, content) => {
  expect(await read(content)).toEqual(await read(SAMPLE))
})

test('names stay as they are written, and anchors share configs', async () => {
  const { topics } = await read(
    'topics:\n  no: {configs: &c {retention.ms: 9007199254740993, segment.ms: 5}}\n  010:\n  1e3: {configs: {<<: *c, segment.ms: 6}}',
  )
  expect(topics!.map(({ name, configs }) => [name, ...configs.values()])).toEqual([
    ['no', '9007199254740993', '5'],
    ['010'],
    ['1e3', '6', '9007199254740993'],
  ])
})

test('a file may be far longer than one of settings, up to its own limit', async () => {
  const padded = (bytes: number) => `${SAMPLE}#${'x'.repeat(bytes - Buffer.byteLength(SAMPLE) - 1)}`
  expect(await read(padded(8 << 20))).toEqual(await read(SAMPLE))
  await expect(read(padded((8 << 20) + 1))).rejects.toThrow('it has more than 8388608 bytes')
})

const topic = (line: string) => `topics:\n  a:\n    ${line}`
const acl = (line: string) => `acls:\n  - principal: User:a\n    operation: Read\n    ${line}`
const bomb = Array.from({ length: 30 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)

test.each<[string | Buffer, string]>([
  ['', '1: the file has none of'],
  ['Topics: {}', '1: "Topics" is no key of the file; did you mean topics?'],
  ['topics: {}\nacls:', '2: acls is empty'],
  ['topics:\n  - name: a', '1: topics must be a map'],
  ['topics:\n  a:\n  "a":', '3: "a" is there twice'],
  ['topics:\n  a.b:\n  a_b:', '3: a_b collides with a.b'],
  ['topics:\n\ta:', '2: Tabs are not allowed'],
  ['topics:\n\u00a0\u00a0a:', '2: "\\u{a0}\\u{a0}a" is no key'],
  [
    topic('partitions:\u00a03\n    configs: {}'),
    '3: Implicit keys need to be on a single line; the line has an invisible character',
  ],
  ['topics: {}\n---\nacls: []', '2: a second document'],
  [topic('replicationFactor: 3'), '3: "replicationFactor" is no key of a; did you mean replication-factor?'],
  [topic('partitions: 010'), '3: partitions has a leading zero'],
  [topic('partitions: 1e3'), '3: partitions must be a whole number'],
  [topic('partitions: 4294967297'), '3: partitions must be 1 to'],
  [topic('partitions:'), '3: partitions has no value'],
  [topic('partitions: !env N'), '3: Unresolved tag'],
  [topic('configs: {retention.ms: 7d}'), '3: retention.ms must be a whole number'],
  [topic('configs: {retension.ms: 1}'), '3: "retension.ms" is no topic config; did you mean retention.ms?'],
  [topic('configs: {preallocate: no}'), '3: preallocate must be true or false'],
  [acl('group: a, b'), '4: write group as a list'],
  [acl('group: “a”'), '4: group has a blank at an end, an invisible character or a typographic quote'],
  [acl('topic: a*'), "2: no topic can be named 'a*': for a prefix use prefixed"],
  [acl('topic: *'), '4: Alias cannot be an empty string'],
  [Buffer.from(acl('group: café'), 'latin1'), '4: is not UTF-8'],
  [Buffer.from(acl('group: "a # café"'), 'latin1'), '4: is not UTF-8'],
  [Buffer.from(`\ufeff${SAMPLE}`, 'utf16le'), '1: is not UTF-8, but has zero bytes as in UTF-16'],
  [Buffer.from(SAMPLE, 'utf16le'), '1: is not UTF-8, but has zero bytes as in UTF-16'],
  ['quotas:\n  - {user: a, producer_byte_rate: 1}\n  - {user: a, consumer_byte_rate: 1}', '3: user=a is there twice'],
  ['topics: &a {b: *a}', '1: *a has no anchor'],
  [['a0: &a0 x', ...bomb].join('\n'), '17: with its aliases, the file has more than'],
  [`topics: ${'['.repeat(100)}${']'.repeat(100)}`, '1: it is nested deeper'],
  [`topics: ${'['.repeat(20_000)}${']'.repeat(20_000)}`, '1: it is nested deeper'],
  [`topics:\n${'- '.repeat(20_000)}a\nacls: []`, '2: it is nested deeper'],
  [`topics:\n${'? '.repeat(20_000)}a\nacls: []`, '2: it is nested deeper'],
])('file %# is refused with its line and cause', async (content, problem) => {
  await expect(read(content)).rejects.toThrow(`${join(root, 'f')}:${problem}`)
})

test.each([
  ['retention.bytes', '-1', '1000', true],
  ['retention.ms', '1000', '-1', false],
  ['retention.ms', '9', '10', false],
  ['cleanup.policy', 'compact', 'delete', true],
  ['cleanup.policy', 'compact,delete', 'compact', false],
  ['millrace.retention.hold.groups', 'a,b', 'a', true],
])('%s from %s to %s deletes data: %s', (config, from, to, deletes) => {
  expect(deletedBy(config, from, to) !== undefined).toBe(deletes)
})
