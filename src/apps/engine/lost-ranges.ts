// Lets a forwarding consumer go on behind records that the disk has lost. An engine has no replica to repair them
// from, and no operator.
//
// Only that consumer's position moves. The loss is not accepted, so other readers still stop there, and a file that is
// put back is served again.
import { lossInWords } from '../../base/model/damage.ts'
import { DESCRIBE_DAMAGE } from '../../base/model/private-calls.ts'
import { callBroker } from '../../client/admin/private-calls.ts'
import { LogReadError } from '../../client/log/errors.ts'
import { nameOf } from '../../client/partitions.ts'
import { ignoreTransient } from '../../client/routing/retries.ts'
import type { Consumer } from '../node-api/consumer.ts'
import type { PartitionName } from '../node-api/reports.ts'
import { type Connect, dialEngine } from './local-log.ts'

const CLIENT_ID = 'millrace-forward'
/**
 * The consumer reports an unreadable batch twice a second. One that the engine does not name as lost after this many
 * looks ends the forwarding. The first may miss it, because the loss was accepted or the file put back just then.
 */
const LOOKS_MAX = 3

/** @internal */
export function passLostRanges(consumer: Consumer, connect: Connect): void {
  /** These partitions have a look in flight. */
  const looking = new Set<string>()
  /** By partition, the offset for which no loss was found, and how often. */
  const misses = new Map<string, { readonly offset: number; readonly count: number }>()

  async function pass(cause: Error, place: PartitionName, offset: number): Promise<void> {
    const name = nameOf(place)
    const endOffset = await endOfLoss(connect, place, offset)
    if (endOffset === null) {
      const last = misses.get(name)
      const count = last?.offset === offset ? last.count + 1 : 1
      misses.set(name, { offset, count })
      if (count >= LOOKS_MAX) consumer.fail(new LogReadError(cause.message, { cause }))
      return
    }
    try {
      consumer.seek(place, endOffset)
    } catch {
      // The partition has left the consumer meanwhile. Its next owner meets the loss again.
      return
    }
    const holes = [{ from: offset, to: endOffset }]
    const lost = lossInWords({ holes, missingCount: endOffset - offset, shortFrom: null })
    consumer.reports.notify(`${name}: the disk has lost ${lost}. Forwarding goes on at offset ${endOffset}`)
  }

  consumer.reports.onUnreadable = (cause, { topic, partition }, offset) => {
    const place = { topic, partition }
    if (looking.has(nameOf(place))) return
    looking.add(nameOf(place))
    pass(cause, place, offset)
      .catch(ignoreTransient)
      .catch((error) => consumer.fail(error))
      .finally(() => looking.delete(nameOf(place)))
  }
}

/** Resolves to the offset after the lost range that contains `offset`, or to null if that record is not lost. */
async function endOfLoss(connect: Connect, place: PartitionName, offset: number): Promise<number | null> {
  const done = new AbortController()
  try {
    const engine = await dialEngine(connect, CLIENT_ID, done.signal)
    const report = await callBroker(engine, DESCRIBE_DAMAGE, { isComplete: true })
    const damaged = report?.replicas.find((each) => nameOf(each) === nameOf(place) && each.state === 'lost')
    return damaged?.holes.find(({ from, to }) => from <= offset && offset < to)?.to ?? null
  } finally {
    done.abort()
  }
}
