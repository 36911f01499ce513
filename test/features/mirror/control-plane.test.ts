// The controller's part in mirrors: the replicas of a new topic, and what an earlier release has left out.

import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { hasJumped } from '../../../src/base/model/producer-ids.ts'
import { decide } from '../../../src/cluster/controller/decide.ts'
import { CONTROLLER_CANNOT_FENCE, changeMirrors } from '../../../src/features/mirror/admin/mirrors.ts'
import { alterMirrors } from '../../../src/features/mirror/controller/mirrors.ts'
import { MIRROR_RULES } from '../../../src/features/mirror/controller/rules.ts'
import { MALFORMED_CHANGES, NEVER_MIRRORED, NEW_LINK } from '../../../src/features/mirror/model/mirror.ts'
import { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'

function start(disk: FakeDisk): Promise<ControlPlane> {
  const defaults = { partitionCountDefault: 1, replicationFactorDefault: 1, deleteTopicEnable: true }
  return ControlPlane.start({
    env: fakeEnv(disk, 1),
    logDirectory: '/data',
    nodeId: 1,
    directoryId: uuid(1),
    clusterId: 'test',
    crc32c,
    settings: { ...defaults, partitionsPerCommandMax: 1000, rules: [MIRROR_RULES] },
  })
}

test('a cluster whose mirror an earlier release has started moves to a site range of producer ids, once', async () => {
  const disk = new FakeDisk()
  const first = await start(disk)
  await decide(first, alterMirrors, { links: [{ ...NEW_LINK, name: 'east', version: 1 }], topics: [] })
  expect(first.image.nextProducerId).toBe(0)
  await first.close()

  const second = await start(disk)
  const { nextProducerId } = second.image
  expect(hasJumped(nextProducerId)).toBe(true)
  await second.close()
  expect((await start(disk)).image.nextProducerId).toBe(nextProducerId)
})

test.each([
  ["the source's replicas", 2, -1, 2],
  ['no more replicas than brokers', 5, -1, 3],
  ['the replicas of its option', 3, 1, 1],
])('a mirror topic gets %s, also while a broker is down', async (_, sourceReplicationFactor, option, replicas) => {
  const play = new ClusterPlay().join(1, 2)
  play.register(3)
  const links = [{ ...NEW_LINK, name: 'east', version: 1, replicationFactor: option }]
  const state = { ...NEVER_MIRRORED, version: 1, phase: 'mirroring', source: 'east' } as const
  const topic = { name: 'orders', topicId: '', newId: uuid(1), partitionCount: 1, state, configs: [], leaderEpochs: [] }
  const submit = async (type: never, command: never) => play.do(type, command).result
  await decide({ submit } as never, alterMirrors, { links, topics: [{ ...topic, sourceReplicationFactor }] })
  expect(play.partition().replicas).toHaveLength(replicas)
})

test('a controller that lacks the newer members gets a change without them, unless it would drop a fence', async () => {
  const request = async (_: unknown, { mirrorChanges }: { mirrorChanges: Buffer }) => {
    const isKnown = !/fencesSource|sourceReplicationFactor/.test(`${mirrorChanges}`)
    const refusal = { errorCode: ErrorCode.InvalidRequest, errorMessage: MALFORMED_CHANGES }
    return { responses: [isKnown ? { errorCode: ErrorCode.None } : refusal] }
  }
  const cluster = { callController: (send: (broker: unknown) => unknown) => send({ request }) } as never
  const topic = { name: 'orders', topicId: '', partitionCount: 1, state: NEVER_MIRRORED, configs: [], leaderEpochs: [] }
  const errorsOf = async (more: object) => (await changeMirrors(cluster, { topics: [{ ...topic, ...more }] })).errors

  expect(await errorsOf({ sourceReplicationFactor: 3 })).toEqual([])
  expect(await errorsOf({ fencesSource: false })).toEqual([])
  expect(await errorsOf({ fencesSource: true })).toEqual([CONTROLLER_CANNOT_FENCE])
})
