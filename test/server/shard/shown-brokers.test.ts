import { expect, test } from 'vitest'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { ShownBrokers } from '../../../src/server/shard/shown-brokers.ts'
import { brokerRecord } from '../../cluster/metadata/records.ts'

const SESSION_MS = 9000

/** Sets up two brokers, to show for how long the second one is listed. */
function play() {
  const image = new MetadataImage()
  let nowMs = 0
  const clock = { nowMs: () => nowMs, wallMs: () => 0, sleep: () => Promise.resolve() }
  const shown = new ShownBrokers(image.brokers, clock, SESSION_MS)
  image.listen(shown)
  let offset = 0
  const apply = (...records: MetadataRecord[]) => image.apply({ offset: offset++, epoch: 1, records })
  apply(brokerRecord(1), brokerRecord(2))
  return {
    apply,
    change: (change: { fenced?: number; inControlledShutdown?: number }) => apply(changeOfTwo(change)),
    after: (ms: number) => {
      nowMs += ms
      return [1, 2, 3].filter((id) => shown.has(id))
    },
  }
}

function changeOfTwo(change: { fenced?: number; inControlledShutdown?: number }): MetadataRecord {
  return {
    type: 'BrokerRegistrationChangeRecord',
    brokerId: 2,
    brokerEpoch: 12,
    fenced: 0,
    inControlledShutdown: 0,
    logDirs: [],
    cordonedLogDirs: null,
    ...change,
  }
}

test('a killed broker is listed for the session timeout', () => {
  const { after, apply, change } = play()
  expect(after(60_000)).toEqual([1, 2])
  change({ fenced: 1 })
  expect(after(SESSION_MS - 1)).toEqual([1, 2])
  // Other metadata does not prolong it.
  apply(brokerRecord(3))
  expect(after(1)).toEqual([1, 3])
  change({ fenced: -1 })
  expect(after(60_000)).toEqual([1, 2, 3])
})

test('a broker is not listed after a controlled shutdown, nor while it has registered again and is still fenced', () => {
  const { after, apply, change } = play()
  change({ inControlledShutdown: 1 })
  expect(after(0)).toEqual([1, 2])
  change({ fenced: 1 })
  expect(after(0)).toEqual([1])
  apply(brokerRecord(2, { brokerEpoch: 13, fenced: true }))
  expect(after(0)).toEqual([1])
})
