import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { DEFINITIONS } from '../../../src/base/config/definitions.ts'
import { describeSettings } from '../../../src/base/config/describe.ts'
import { KAFKA_KEYS } from '../../../src/base/config/kafka-keys.ts'
import { brokerListeners, loadSettings, SettingsError } from '../../../src/base/config/settings.ts'
import { topicConfigs, topicSettings } from '../../../src/base/config/topic-configs.ts'

const machine = { hostName: 'mill', coreCount: 6 }

function load(...overrides: string[]) {
  return loadSettings({ overrides }, machine)
}

function loadFile(text: string, ...overrides: string[]) {
  const file = join(mkdtempSync(join(tmpdir(), 'millrace-settings-')), 'server.properties')
  writeFileSync(file, text)
  return { file, load: () => loadSettings({ file, overrides }, machine) }
}

/** Returns the problems of these overrides. It fails if there are none. */
function problems(...overrides: string[]): readonly string[] {
  try {
    load(...overrides)
  } catch (error) {
    if (error instanceof SettingsError) return error.problems
    throw error
  }
  throw new Error('these settings are accepted')
}

test('with nothing written: one node, both roles, loopback, and no warning', () => {
  const { settings, warnings } = load()
  expect(warnings).toEqual([])
  expect(settings['node.id']).toBe(1)
  expect(settings['process.roles']).toEqual(['broker', 'controller'])
  expect(settings.listeners).toEqual([{ name: 'PLAINTEXT', host: '127.0.0.1', port: 9092, protocol: 'PLAINTEXT' }])
  expect(settings['advertised.listeners']).toEqual(settings.listeners)
  expect(settings['log.dirs']).toEqual([resolve('millrace-data')])
  expect(settings['millrace.shards']).toBe(5)
  expect(settings.given).toEqual({})
})

test('a core is left to the kernel, if there is more than one', () => {
  const { settings } = loadSettings({ overrides: [] }, { ...machine, coreCount: 1 })
  expect(settings['millrace.shards']).toBe(1)
})

test('settings are frozen to the last listener, and survive being posted to a thread', () => {
  const { settings } = load()
  expect(Object.isFrozen(settings) && Object.isFrozen(settings.listeners[0])).toBe(true)
  expect(structuredClone(settings)).toEqual(settings)
})

test('the server.properties that Kafka 4 ships starts, with one line for the keys that we don’t act on', () => {
  const file = fileURLToPath(new URL('files/kafka-4-server.properties', import.meta.url))
  const { settings, warnings } = loadSettings({ file, overrides: [] }, machine)
  expect(brokerListeners(settings)).toEqual([{ name: 'PLAINTEXT', host: '', port: 9092, protocol: 'PLAINTEXT' }])
  expect(settings['advertised.listeners'][0]).toMatchObject({ host: 'localhost', port: 9092 })
  expect(settings['log.dirs']).toEqual([resolve('/tmp/kraft-combined-logs')])
  expect(warnings.map((line) => line.replace(`${file}:`, 'line '))).toEqual([
    'settings of Kafka that have no effect here: num.network.threads, num.io.threads, socket.send.buffer.bytes, ' +
      'socket.receive.buffer.bytes, num.recovery.threads.per.data.dir',
    'PLAINTEXT://:9092 is open beyond this machine, without encryption or authentication',
    'CONTROLLER://:9093 is open beyond this machine, without encryption or authentication',
  ])
})

test('an override wins over the file, the last of several wins, and a key repeated in the file is pointed out', () => {
  const { file, load } = loadFile(
    'num.partitions=2\nnum.partitions=3\nmessage.max.bytes=2000\n',
    'num.partitions=4',
    'num.partitions=5',
  )
  const { settings, warnings } = load()
  expect(settings['num.partitions']).toBe(5)
  expect(settings['message.max.bytes']).toBe(2000)
  expect(warnings).toEqual([`num.partitions=2 (${file}:1) is overruled at ${file}:2`])
})

test('a file that is missing or malformed is an error that names it', () => {
  const missing = () => loadSettings({ file: 'no-such.properties', overrides: [] }, machine)
  expect(missing).toThrow(/^no-such\.properties cannot be read: ENOENT/)
  const { file, load } = loadFile('node.id=1\nlog.dirs=\\u12')
  expect(load).toThrow(`${file}:2: has a \\u that needs four hexadecimal digits`)
})

const keyOf = (override: string) => override.split('=')[0]

test('all problems are reported at once, each with key, value and source', () => {
  const { file, load } = loadFile(
    'num.partitions=many\nlog.index.size.max.bytes=3\n',
    'delete.topic.enable=yes',
    'novalue',
  )
  expect(load).toThrow(
    [
      '-o novalue is not key=value',
      `num.partitions=many (${file}:1) is not a whole number (INT)`,
      `log.index.size.max.bytes=3 (${file}:2) is below 4, the least it may be`,
      'delete.topic.enable=yes (-o) is neither true nor false',
    ].join('\n'),
  )
})

test.each([
  ['num.partions=4', 'num.partitions'],
  ['log_segment_bytes=1048576', 'log.segment.bytes'],
  ['Listeners=PLAINTEXT://:9092', 'listeners'],
  ['retention.ms=1', 'log.retention.ms'],
  ['num.netwrok.threads=1', 'num.network.threads'],
  ['millrace.shard=2', 'millrace.shards'],
])('%s is an error that names %s', (override, meant) => {
  expect(problems(override)).toEqual([`${keyOf(override)}=(hidden) (-o) is unknown; did you mean ${meant}?`])
})

test('an unknown key of ours is an error even if none is near', () => {
  expect(problems('millrace.wheel.paddles=12')).toEqual(['millrace.wheel.paddles=(hidden) (-o) is unknown'])
})

test.each([
  'zookeeper.session.timeout.ms=18000',
  'inter.broker.protocol.version=3.9',
  'log.message.format.version=3.0',
  'control.plane.listener.name=CONTROL',
  'broker.id.generation.enable=true',
  'my.plugin.endpoint=x',
])('%s is somebody else’s: a warning', (override) => {
  expect(load(override).warnings).toEqual([`${keyOf(override)}=(hidden) (-o) is unknown and ignored`])
})

test('a key that only Kafka acts on is checked all the same', () => {
  expect(problems('num.io.threads=0')).toEqual(['num.io.threads=0 (-o) is below 1, the least it may be'])
  expect(problems('log.cleaner.min.cleanable.ratio=1.5')[0]).toContain('is above 1')
  expect(problems('ssl.client.auth=maybe')[0]).toContain('is none of required, requested, none')
  expect(load('listener.name.plaintext.max.connections=10').warnings).toHaveLength(1)
})

test('secrets are not shown, and control characters do not break a line', () => {
  const { settings, warnings } = load('ssl.key.password=hush', 'my.plugin.secret=hush', 'my.plugin\ntext=hush')
  expect(warnings.join() + JSON.stringify(settings)).not.toContain('hush')
  expect(warnings).toContain('my.plugin\\ntext=(hidden) (-o) is unknown and ignored')
  expect(problems('num.partitions=two\nlines')[0]).toContain('num.partitions=two\\nlines (-o)')
})

test.each([
  ['a setting of a plugin', 'rsm.config.connection.string=AccountKey=hush', []],
  ['a password whose name has a typo', 'ssl.key.pasword=hush', []],
  ['a password that an editor has wrapped', 'ssl.key.password=\nhush', []],
  ['a password after a stray backslash', 'num.partitions=3 \\\nssl.key.password=hush', []],
  ['a setting that is given twice', 'my.plugin.user.info=hush\nmy.plugin.user.info=hush', []],
  ['a URL whose secret has a slash', 'sasl.oauthbearer.jwks.endpoint.url=https://id:hush/hush@login.test/keys', []],
  ['a URL with a signature', 'sasl.oauthbearer.jwks.endpoint.url=https://login.test/keys?sig=hush', []],
  ['an override with a blank', '', ['ssl.key.password hush']],
  ['an override with a blank, whose value ends with =', '', ['ssl.key.password hush=']],
  ['an override with a colon', '', ['ssl.key.password:hush']],
])('no message and no bundle shows %s', (_, text, overrides) => {
  let shown: string
  try {
    const { settings, warnings } = loadFile(text, ...overrides).load()
    shown = JSON.stringify([settings.given, warnings])
  } catch (error) {
    shown = (error as Error).message
  }
  expect(shown).toMatch(/\(hidden\)|…|a line without a value/)
  expect(shown).not.toContain('hush')
})

test.each(['ssl.key.password', 'ssl.key.password='])('after -o %s, a word that is no file is not shown', (override) => {
  expect(() => loadSettings({ file: 'hush', overrides: [override] })).toThrow(/^(?!.*hush).*write key=value/s)
})

test('every default of Kafka’s passes its own check', () => {
  for (const [name, { default: byDefault }] of Object.entries(KAFKA_KEYS)) {
    const isOwn = ['broker.id', 'listener.security.protocol.map', 'security.inter.broker.protocol'].includes(name)
    if (byDefault === null || isOwn) continue
    expect(() => load(`${name}=${byDefault}`), name).not.toThrow()
  }
})

test('whole numbers: signs and blanks as in Java, exact at the ends of their range', () => {
  expect(load('num.partitions= +007 ').settings['num.partitions']).toBe(7)
  expect(load('max.connections=2147483647').settings['max.connections']).toBe(2 ** 31 - 1)
  expect(problems('max.connections=2147483648')[0]).toContain('is beyond the range of INT')
  expect(problems('log.retention.bytes=9223372036854775808')[0]).toContain('is beyond the range of LONG')
  expect(problems('num.partitions=0x10')[0]).toContain('is not a whole number')
  expect(problems('num.partitions=1_000')[0]).toContain('is not a whole number')
  const unbounded = load('log.retention.bytes=9223372036854775807').settings
  expect(unbounded['log.retention.bytes']).toBe(Number.MAX_SAFE_INTEGER)
})

test('milliseconds win over minutes, minutes over hours', () => {
  expect(load('log.retention.hours=2').settings['log.retention.ms']).toBe(7_200_000)
  expect(load('log.retention.hours=2', 'log.retention.minutes=3').settings['log.retention.ms']).toBe(180_000)
  expect(load('log.retention.minutes=3', 'log.retention.ms=-1').settings['log.retention.ms']).toBe(-1)
  expect(load('log.roll.hours=1').settings['log.roll.ms']).toBe(3_600_000)
  expect(load('log.roll.hours=1', 'log.roll.ms=5').settings['log.roll.ms']).toBe(5)
  expect(problems('log.retention.minutes=0')[0]).toContain('is neither negative (for ever) nor at least 1')
  expect(problems('log.roll.ms=0')[0]).toContain('is below 1')
})

test('any negative retention is for ever, as in Kafka', () => {
  for (const name of ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours']) {
    const { settings } = load(`${name}=-5`)
    expect(settings['log.retention.ms'], name).toBe(-1)
    expect(topicSettings(undefined, (key) => settings.given[key]).retentionMs, name).toBe(Number.POSITIVE_INFINITY)
  }
  expect(problems('log.roll.jitter.ms=-5')[0]).toContain('is below 0')
})

test('broker.id is node.id, and must not contradict it', () => {
  expect(load('broker.id=7').settings['node.id']).toBe(7)
  expect(load('broker.id=7', 'node.id=7').settings['node.id']).toBe(7)
  expect(problems('broker.id=-1')[0]).toContain('is negative')
  expect(problems('broker.id=7', 'node.id=8')[0]).toContain('differs from node.id=8')
})

test('a node that names no controller but itself needs no other', () => {
  const controller = [
    'listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://10.0.0.1:9093',
    'controller.listener.names=CONTROLLER',
  ]
  expect(load().settings.cluster).toBeNull()
  expect(load(...controller, 'controller.quorum.bootstrap.servers=mill:9093').settings.cluster?.isSoleController).toBe(
    true,
  )
  expect(load('node.id=3', 'controller.quorum.voters=3@localhost:9093').settings.cluster).toBeNull()
  const both = ['controller.quorum.voters=1@mill:9093', 'controller.quorum.bootstrap.servers=mill:9093']
  expect(load(...controller, ...both).settings.cluster?.isSoleController).toBe(true)
  expect(problems('controller.quorum.voters=a:9093')).toEqual([
    'controller.quorum.voters=a:9093 (-o) is not a list of id@host:port',
  ])
})

test('data directories: log.dirs before log.dir', () => {
  expect(load('log.dir=/a').settings['log.dirs']).toEqual([resolve('/a')])
  expect(load('log.dir=/a', 'log.dirs= /b ').settings['log.dirs']).toEqual([resolve('/b')])
  expect(load('log.dirs=/a, /b/../c').settings['log.dirs']).toEqual([resolve('/a'), resolve('/c')])
  expect(problems('log.dirs=/a,/b/../a')[0]).toContain('names a directory twice')
  expect(problems('log.dirs=')[0]).toContain('names no directory')
})

test('settings whose bounds do not fit each other are rejected', () => {
  expect(problems('socket.request.max.bytes=200000000', 'millrace.arena.bytes=268435456')[0]).toContain(
    'more than half of millrace.arena.bytes=268435456',
  )
  expect(problems('millrace.arena.bytes=268435457')[0]).toContain('is not a multiple of')
  expect(problems('millrace.journal.bytes=4194304')[0]).toContain(
    'message.max.bytes=1048588 is more than the 524176 bytes that a journal of millrace.journal.bytes=4194304',
  )
  expect(problems('millrace.journal.bytes=67108868')[0]).toContain('is not a multiple of 4 MiB')
  expect(problems('millrace.journal.bytes=335544320', 'millrace.arena.bytes=268435456')[0]).toContain(
    'could not be replayed',
  )
})

test('a journal grows to eight times its size, unless its size is set', () => {
  const megabytesMax = (...overrides: string[]) =>
    loadSettings({ overrides }).settings['millrace.journal.bytes.max'] / 2 ** 20
  expect(megabytesMax()).toBe(512)
  expect(megabytesMax('millrace.journal.bytes=16777216')).toBe(16)
  expect(megabytesMax('millrace.journal.bytes=16777216', 'millrace.journal.bytes.max=33554432')).toBe(32)
  expect(problems('millrace.journal.bytes.max=33554432')[0]).toContain('is less than millrace.journal.bytes=67108864')
})

test("memory and journal are as large as Kafka's own settings ask for", () => {
  const sizes = (...overrides: string[]) => {
    const { settings } = load(...overrides)
    return [settings['millrace.arena.bytes'], settings['millrace.journal.bytes']].map((bytes) => bytes / 2 ** 20)
  }
  expect(sizes()).toEqual([256, 64])
  expect(sizes('message.max.bytes=10485760')).toEqual([256, 84])
  expect(sizes('message.max.bytes=104857600')).toEqual([804, 804])
  expect(sizes('socket.request.max.bytes=209715200')).toEqual([400, 64])
  expect(problems('message.max.bytes=10485760', 'millrace.journal.bytes=67108864')).toHaveLength(1)
})

test('sizes that stand for "no limit" start a node', () => {
  const { settings, warnings } = load('message.max.bytes=2147483647', 'socket.request.max.bytes=2147483647')
  expect(settings['millrace.journal.bytes']).toBe(64 << 20)
  expect(settings['socket.request.max.bytes']).toBe(settings['millrace.arena.bytes'] / 2)
  expect(warnings).toEqual([expect.stringContaining('socket.request.max.bytes=2147483647 counts as')])
})

test.each([
  [['group.consumer.heartbeat.interval.ms=45000'], 'must be below group.consumer.session.timeout.ms=45000'],
  [['group.share.min.session.timeout.ms=9000', 'group.share.session.timeout.ms=8000'], 'must be at most'],
  [['replica.lag.time.max.ms=50'], 'must be at most replica.lag.time.max.ms=50'],
  [['log.cleaner.min.compaction.lag.ms=2', 'log.cleaner.max.compaction.lag.ms=1'], 'must be at most'],
  [['max.connections.per.ip=0'], 'keeps everybody out'],
  [['cordoned.log.dirs=/elsewhere'], 'none of the log directories'],
])('%j is refused, as in Kafka', (overrides, words) => {
  expect(problems(...overrides)).toEqual([expect.stringContaining(words)])
})

test("the default of a bound for groups does not refuse the node's own value", () => {
  expect(load('group.share.record.lock.duration.ms=2000').settings['group.share.record.lock.duration.ms']).toBe(2000)
})

test('defaults of topics are kept for them, without a warning', () => {
  const { settings, warnings } = load('log.cleanup.policy= compact ', 'log.roll.jitter.ms=5')
  expect(warnings).toEqual([])
  expect(topicSettings(undefined, (name) => settings.given[name])).toMatchObject({
    cleanupPolicy: { compact: true, delete: false },
    segmentJitterMs: 5,
  })
})

test('every default of topics is a setting that Kafka or we know', () => {
  const names = [...topicConfigs.values()].flatMap(({ synonyms }) => synonyms.map(({ name }) => name))
  expect(names.filter((name) => !(name in KAFKA_KEYS) && !DEFINITIONS.has(name))).toEqual([])
})

test('described: the value as it was written, whether it is a default, and one line on what it is', () => {
  const described = describeSettings(load('num.partitions= 3', 'broker.id=5', 'message.max.bytes=10485760').settings)
  const byName = Object.fromEntries(described.map((setting) => [setting.name, setting]))
  expect(byName['num.partitions']).toMatchObject({
    value: '3',
    type: 'INT',
    isDefault: false,
    isReadOnly: true,
    isSensitive: false,
  })
  expect(byName['log.message.timestamp.before.max.ms']).toMatchObject({ value: '9223372036854775807', isDefault: true })
  expect(byName['log.roll.ms']).toMatchObject({ value: null, isDefault: true })
  expect(byName['node.id']).toMatchObject({ value: '5' })
  // The effective value is described.
  expect(byName['millrace.journal.bytes']).toMatchObject({ value: `${84 << 20}`, isDefault: true })
  for (const { name, documentation } of described) expect(documentation, name).toMatch(/^[A-Za-z].{15,}\.$/)
})
