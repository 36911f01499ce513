import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ELR_FEATURE } from '../../../src/base/model/ids.ts'
import { MIN_INSYNC_REPLICAS } from '../../../src/base/model/protocol-values.ts'
import type { IncrementalAlterConfigsRequest } from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { ControllerChannel } from '../../../src/server/broker/control/controller-channel.ts'
import { setClusterMinIsr } from '../../../src/server/broker/lifecycle/cluster-min-isr.ts'
import { topicRecord } from '../../cluster/metadata/records.ts'

const ELR = { type: 'FeatureLevelRecord', name: ELR_FEATURE, featureLevel: 1 } as const
const COMMON = {
  type: 'ConfigRecord',
  resourceType: 4,
  resourceName: '',
  name: MIN_INSYNC_REPLICAS,
  value: '1',
} as const

/** Returns a step that applies records, and resolves to the values that the controller has been sent so far. */
function brokerWith(inSyncMin: number, errors: ErrorCode[] = []) {
  const image = new MetadataImage()
  const sent: unknown[] = []
  const request = async (_: unknown, { resources }: IncrementalAlterConfigsRequest) => {
    sent.push(resources[0]!.configs[0]!.value)
    return { errorCode: errors.shift() ?? ErrorCode.None }
  }
  setClusterMinIsr(inSyncMin, { image, channel: { request } as unknown as ControllerChannel, log: { warn: () => {} } })
  return async (...records: MetadataRecord[]) => {
    image.apply({ offset: image.offset + records.length, epoch: 1, records })
    await new Promise(setImmediate)
    return sent
  }
}

test("a broker's min.insync.replicas becomes the cluster default when eligible leader replicas are enabled", async () => {
  const apply = brokerWith(2, [ErrorCode.RequestTimedOut])
  expect(await apply(topicRecord('a', 1))).toEqual([])
  expect(await apply(ELR)).toEqual(['2'])
  expect(await apply(topicRecord('b', 2))).toEqual(['2', '2'])
  expect(await apply(topicRecord('c', 3))).toEqual(['2', '2'])
})

test('an existing cluster default stays, and the value 1 is not sent', async () => {
  expect(await brokerWith(2)(COMMON, ELR)).toEqual([])
  expect(await brokerWith(1)(ELR)).toEqual([])
})
