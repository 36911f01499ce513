// A controller that becomes active completes what an earlier release has left out for its mirrors.
import { expect, test } from 'vitest'
import { isInSiteRange } from '../../../src/base/model/producer-ids.ts'
import { decide } from '../../../src/cluster/controller/decide.ts'
import { alterMirrors } from '../../../src/features/mirror/controller/mirrors.ts'
import { MIRROR_RULES } from '../../../src/features/mirror/controller/rules.ts'
import { NEW_LINK } from '../../../src/features/mirror/model/mirror.ts'
import { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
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
  expect(isInSiteRange(nextProducerId)).toBe(true)
  await second.close()
  expect((await start(disk)).image.nextProducerId).toBe(nextProducerId)
})
