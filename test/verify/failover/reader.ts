// A consumer that is assigned one partition. It keeps its position while leaders change, as Apache Kafka's Java
// consumer does.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { forEachRecord } from '../../kit/batches.ts'
import { fetch } from '../../kit/client.ts'
import type { ClientHistory } from '../../kit/client-history.ts'
import { crc32c } from '../lib/records.ts'
import { type Brokers, backoffMs, Leadership, type PartitionOptions, withTimeout } from './leadership.ts'

const BOUNDS = { maxWaitMs: 500, minBytes: 1, maxBytes: 4 << 20 }

/** Returns a function that stops the consumer, and resolves to its unexpected errors. */
export function startReader(brokers: Brokers, options: PartitionOptions, history: ClientHistory) {
  const { topic, partition, random } = options
  const name = `${topic}-${partition}`
  const leadership = new Leadership(brokers, options)
  let isStopped = false
  const done = read().catch((error) => [`the consumer of ${name}: ${error.message}`])
  return () => {
    isStopped = true
    leadership.close()
    return done
  }

  async function read(): Promise<string[]> {
    for (let position = 0, failures = 0; ;) {
      const client = await leadership.connect(() => isStopped)
      if (client === null) return []
      const fetched = await withTimeout(client, fetch(client, topic, partition, position, BOUNDS)).catch(() => null)
      if (fetched?.errorCode === ErrorCode.OffsetOutOfRange) throw new Error(`offset ${position} is out of range`)
      if (fetched?.errorCode !== ErrorCode.None) {
        leadership.requestUpdate()
        await sleep(backoffMs(failures++, random))
        continue
      }
      failures = 0
      const { bytes } = fetched
      const poll = (offset: number, value: string) => {
        // A batch may begin before the position.
        if (offset < position) return
        history.polled('the consumer', name, offset, value)
        position = offset + 1
      }
      forEachRecord(
        bytes,
        ({ offsetDelta, valueOffset, valueLength }, baseOffset) =>
          poll(baseOffset + offsetDelta, bytes.toString('utf8', valueOffset, valueOffset + valueLength)),
        { crc: crc32c },
      )
    }
  }
}
