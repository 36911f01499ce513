// The controller commits nothing that a node could not read or apply.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import type { ConfigChange } from '../../../src/cluster/controller/commands.ts'
import { decide } from '../../../src/cluster/controller/decide.ts'
import { UnstorableError } from '../../../src/cluster/controller/limits/unstorable-error.ts'
import { RESOURCE_CLIENT_METRICS, RESOURCE_GROUP } from '../../../src/cluster/metadata/configs.ts'
import type { MetadataBatch } from '../../../src/cluster/metadata/image.ts'
import { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import { uuid } from '../metadata/records.ts'
import { crc32c } from '../raft/crc32c.ts'
import { FakeDisk, fakeEnv } from '../raft/fake-disk.ts'
import { ClusterPlay } from './cluster-play.ts'

const TOO_LONG = 'x'.repeat(32_768)

function config(resourceName: string, value: string): AnyMetadataRecord {
  return { type: 'ConfigRecord', resourceType: RESOURCE_GROUP, resourceName, name: 'a', value }
}

function start(disk: FakeDisk, onBatch: (batch: MetadataBatch) => void = () => {}): Promise<ControlPlane> {
  const settings = { partitionCountDefault: 1, replicationFactorDefault: 1, deleteTopicEnable: true }
  return ControlPlane.start({
    env: fakeEnv(disk, 1),
    logDirectory: '/data',
    nodeId: 1,
    directoryId: uuid(1),
    clusterId: 'test',
    crc32c,
    settings: { ...settings, partitionsPerCommandMax: 10 },
    onBatch,
  })
}

const commit = (plane: ControlPlane, records: Iterator<AnyMetadataRecord[]> | AnyMetadataRecord[]) =>
  plane.submit('decide', () => ({ records, result: null }))

const groupsOf = (plane: ControlPlane) => Array.from(plane.image.configs.all(), ({ name }) => name)

test.each([
  ['a group', 'alter-group-configs', 'groups', 'streams.rack.aware.assignment.tags'],
  ['a subscription', 'alter-subscriptions', 'subscriptions', 'metrics'],
  ['a broker', 'alter-broker-configs', 'brokers', 'log.cleanup.policy'],
] as const)('appends to a list of %s end at the size of a string', (_, type, member, name) => {
  const play = new ClusterPlay()
  const alter = (operation: ConfigChange['operation'], value: string) => {
    const resources = [{ name: member === 'brokers' ? '' : 'a', changes: [{ name, operation, value }] }]
    const settings = new Proxy({}, { get: (_, key: string) => (key.includes('session') ? '2' : '1') })
    const command = { [member]: resources, settings, isWhole: false, validateOnly: false }
    return play.do(type, command as never).result[0]!.error
  }
  const half = (letter: string) => (member === 'brokers' ? 'delete' : '€'.repeat(6000) + letter)
  expect(alter('append', half('a'))).toBeNull()
  expect(alter('append', member === 'brokers' ? TOO_LONG.slice(1) : half('b'))).toEqual({
    code: ErrorCode.InvalidConfig,
    message: expect.stringContaining('exceeds the maximum value size of 32767 bytes'),
  })
  const stored = [...play.committed.configs.all()].find(({ configs }) => configs.has(name))!
  expect(stored.configs.get(name)).toBe(half('a'))
})

test.each<[string, AnyMetadataRecord]>([
  ['a value that is too long', config('bad', TOO_LONG)],
  ['a name that is too long', { ...config(TOO_LONG, ''), resourceType: RESOURCE_CLIENT_METRICS } as AnyMetadataRecord],
  ['a user that is too long', { type: 'RemoveUserScramCredentialRecord', name: TOO_LONG, mechanism: 1 }],
  ['a value that cannot be written', { type: 'TopicRecord', name: null as never, topicId: uuid(1) }],
  ['a deletion that cannot be applied', { type: 'RemoveTopicRecord', topicId: uuid(7) }],
])('a command with %s is refused whole, and those around it are committed', async (_, record) => {
  const disk = new FakeDisk()
  const plane = await start(disk)
  const before = commit(plane, [config('before', '1')])
  const refused = commit(plane, [config('with', '1'), record])
  const after = commit(plane, [config('after', '1')])
  await expect(refused).rejects.toThrow(UnstorableError)
  await Promise.all([before, after])
  // A controller that had kept a part of the refused command would take this for no change.
  const seen = await decide(
    plane,
    ({ image }) => ({ records: [], result: image.configs.of(RESOURCE_GROUP, 'with') }),
    null,
  )
  expect([seen, groupsOf(plane)]).toEqual([undefined, ['before', 'after']])
  await plane.close()
  expect(groupsOf(await start(disk))).toEqual(['before', 'after'])
})

test('a later part that cannot be applied ends its command, and the controller goes on', async () => {
  const plane = await start(new FakeDisk())
  function* parts(): Generator<AnyMetadataRecord[]> {
    yield Array.from({ length: 500 }, () => config('first', '1'))
    yield [config('second', '1'), { type: 'RemoveTopicRecord', topicId: uuid(7) }]
  }
  const refused = commit(plane, parts())
  const after = commit(plane, [config('after', '1')])
  await expect(refused).rejects.toThrow(UnstorableError)
  await after
  expect(groupsOf(plane)).toEqual(['first', 'after'])
})

test('the controller goes on with the value that the other nodes will read', () => {
  const play = new ClusterPlay()
  play.do('decide', () => ({ records: [config('a', '\ud800')], result: null }))
  expect(play.controller.image.configs.of(RESOURCE_GROUP, 'a')?.get('a')).toBe('\ufffd')
})

test('a command of many megabytes is cut into batches, and becomes visible at once', async () => {
  const disk = new FakeDisk()
  const seen: { records: number; groups: number }[] = []
  const plane = await start(disk, ({ records }) =>
    seen.push({ records: records.length, groups: groupsOf(plane).length }),
  )
  await commit(
    plane,
    Array.from({ length: 300 }, (_, i) => config(`${i}`, TOO_LONG.slice(1))),
  )
  expect(seen).toEqual([
    { records: 257, groups: 0 },
    { records: 45, groups: 300 },
  ])
  await plane.close()
  expect(groupsOf(await start(disk))).toHaveLength(300)
})
