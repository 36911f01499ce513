// Tests the first command of a controller: which clusters get eligible leader replicas, and what follows from lost
// metadata.
import { expect, test } from 'vitest'
import { ELR_FEATURE } from '../../../src/base/model/ids.ts'
import { MIN_INSYNC_REPLICAS } from '../../../src/base/model/protocol-values.ts'
import type { RegisterControllerRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import { PRODUCER_ID_GAP } from '../../../src/cluster/controller/producer-ids.ts'
import { RESOURCE_BROKER } from '../../../src/cluster/metadata/configs.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { brokerRecord, uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

const level = (name: string, featureLevel: number) => ({ type: 'FeatureLevelRecord', name, featureLevel }) as const
const VERSION = level('metadata.version', 25)
const ELR = level(ELR_FEATURE, 1)
const CONTROLLER: RegisterControllerRecord = {
  type: 'RegisterControllerRecord',
  controllerId: 1,
  incarnationId: uuid(1),
  zkMigrationReady: false,
  endPoints: [],
  features: [],
}
const OWN = { type: 'ConfigRecord', resourceType: 4, resourceName: '1', name: MIN_INSYNC_REPLICAS, value: '3' } as const

interface Start {
  /** The metadata has these already. */
  readonly stored?: readonly AnyMetadataRecord[]
  readonly formatted?: readonly AnyMetadataRecord[]
  readonly inSyncMinDefault?: number
  readonly isLone?: boolean
}

/** The level and the cluster's min.insync.replicas once node 1 is the active controller. */
function after({ stored = [], formatted = [], inSyncMinDefault = 2, isLone = false }: Start) {
  const { settings } = new ClusterPlay({ nodeId: 1, inSyncMinDefault }).controller
  const committed = new MetadataImage()
  if (stored.length > 0) committed.apply({ offset: 20, epoch: 1, records: stored })
  const controller = new Controller(isLone ? { ...settings, cluster: null } : settings, 2, committed.copy(), 21, 0)
  controller.execute('bootstrap', { records: formatted }, 0)
  const { features, configs } = controller.image
  return [features.get(ELR_FEATURE) ?? 0, configs.of(RESOURCE_BROKER, '')?.get(MIN_INSYNC_REPLICAS)]
}

test.each<[string, Start, number, string | undefined]>([
  ['a new cluster without first records', {}, 1, '2'],
  ['a cluster that was formatted without them', { formatted: [VERSION] }, 0, undefined],
  ['a cluster whose controller has the default', { formatted: [VERSION, ELR], inSyncMinDefault: 1 }, 1, undefined],
  ['a lone node', { isLone: true }, 0, undefined],
  ['a formatted lone node', { formatted: [VERSION, ELR], isLone: true }, 1, undefined],
  ['a lone node that grows', { stored: [VERSION, brokerRecord(1)] }, 1, '2'],
  ['a formatted lone node that grows', { stored: [VERSION, ELR, brokerRecord(1)] }, 1, '2'],
  ['a lone node that grows with a value of its own', { stored: [VERSION, brokerRecord(1), OWN] }, 1, '3'],
  ['an older cluster of one node', { stored: [VERSION, brokerRecord(1), CONTROLLER] }, 0, undefined],
])('%s', (_, start, elr, inSyncMin) => {
  expect(after(start)).toEqual([elr, inSyncMin])
})

test('producer ids are skipped only if the metadata knows of fewer than were allocated', () => {
  const play = new ClusterPlay().join(1)
  const allocate = () => play.do('allocate-producer-ids', { brokerId: 1, brokerEpoch: play.epochOf(1) }).result
  allocate()
  const next = play.committed.nextProducerId
  play.do('bootstrap', { producerIdMark: next })
  expect(allocate()).toMatchObject({ first: next })
  play.do('bootstrap', { producerIdMark: next + 2000 })
  expect(allocate()).toMatchObject({ first: next + 2000 + PRODUCER_ID_GAP })
})

test('a cluster that has counted its producer ids from 0 goes on with them', () => {
  const play = new ClusterPlay().join(1)
  play.commit([{ type: 'ProducerIdsRecord', brokerId: 1, brokerEpoch: play.epochOf(1), nextProducerId: 3000 }])
  play.failOver()
  const { result } = play.do('allocate-producer-ids', { brokerId: 1, brokerEpoch: play.epochOf(1) })
  expect(result).toMatchObject({ first: 3000 })
})

test.each([true, false])('a rescued node leads what it was in sync with; eligible leader replicas: %s', (elr) => {
  const play = new ClusterPlay({ elr, nodeId: 2, incarnationId: uuid(7), inSyncMinDefault: 2 }).join(1, 2, 3)
  play.commit([1, 2, 3].map((controllerId) => ({ ...CONTROLLER, controllerId })))
  play.topic(1, [1, 2, 3]).do('bootstrap', { isRescued: true })
  play.register(2, { incarnationId: uuid(7), previousBrokerEpoch: play.epochOf(2) })
  play.beat(2)
  expect(play.partition()).toMatchObject({ leader: 2, isr: [2], leaderRecoveryState: 0 })
  expect(play.committed.nextProducerId).toBe(PRODUCER_ID_GAP)
})
