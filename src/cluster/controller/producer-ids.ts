// Allocates producer ids in blocks, so that handing one out seldom costs a write (KIP-730). Pure.
import { assert } from '../../base/lib/assert.ts'
import { FIRST_RANGES, siteRangeStart } from '../../base/model/producer-ids.ts'
import type { ProducerIdsRecord } from '../../base/wire/generated/metadata-records.ts'
import { validateBrokerEpoch } from './broker-epoch.ts'
import type { CommandOf, ResultOf } from './commands.ts'
import type { ControllerState, Outcome } from './state.ts'

export const PRODUCER_ID_BLOCK_SIZE = 1000
/**
 * This many ids are skipped after a loss of metadata, because other controllers may have allocated more than this one
 * knows.
 */
export const PRODUCER_ID_GAP = 100_000_000

/** Metadata that has allocated fewer ids than the mark says is an older copy. */
export function skipLostProducerIds(
  { image }: ControllerState,
  { producerIdMark = 0, isRescued = false }: CommandOf<'bootstrap'>,
): ProducerIdsRecord[] {
  if (producerIdMark <= image.nextProducerId && !isRescued) return []
  const nextProducerId = Math.max(producerIdMark, image.nextProducerId) + PRODUCER_ID_GAP
  return [{ type: 'ProducerIdsRecord', brokerId: -1, brokerEpoch: -1, nextProducerId }]
}

export function allocateProducerIds(
  state: ControllerState,
  { brokerId, brokerEpoch }: CommandOf<'allocate-producer-ids'>,
): Outcome<ResultOf<'allocate-producer-ids'>> {
  const error = validateBrokerEpoch(state, brokerId, brokerEpoch)
  if (error !== null) return { records: [], result: { error } }
  const { image } = state
  // A broker draws its incarnation id at random for each run, so two clusters begin at different ids.
  const first = image.nextProducerId || siteRangeStart(image.brokers.get(brokerId)!.incarnationId, FIRST_RANGES)
  const nextProducerId = first + PRODUCER_ID_BLOCK_SIZE
  assert(Number.isSafeInteger(nextProducerId), 'producer ids do not run out')
  return {
    records: [{ type: 'ProducerIdsRecord', brokerId, brokerEpoch, nextProducerId }],
    result: { error: null, first, count: PRODUCER_ID_BLOCK_SIZE },
  }
}
