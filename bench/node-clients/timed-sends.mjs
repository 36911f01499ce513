// Sends a pool of values round and round, and takes the CPU time of that.
import { meanBytes } from '../schemas/values.ts'
import { CALL_RECORDS, CALLS_IN_FLIGHT } from './clients.mjs'

/** The peer makes one batch of a call's records for a partition, so large values need shorter calls. */
const CALL_BYTES_MAX = 1e6

let callCount = 0

/** With as many calls as hold the pool, every value is sent even where a call is short. */
export function callsOf(topic, values, lines) {
  const callRecords = Math.min(CALL_RECORDS, Math.floor(CALL_BYTES_MAX / meanBytes(lines)))
  return Array.from({ length: Math.ceil(values.length / callRecords) }, (_, call) =>
    Array.from({ length: callRecords }, (_, i) => ({
      topic,
      key: Buffer.from(`key-${i}`),
      value: values[(call * callRecords + i) % values.length],
    })),
  )
}

/** Resolves to the number of records, which is `count` at least, the CPU seconds and the seconds. */
export async function timedSends(calls, send, count) {
  const stop = startClocks()
  let sent = 0
  const lane = async () => {
    do {
      const records = calls[callCount++ % calls.length]
      sent += records.length
      await send(records)
    } while (sent < count)
  }
  await Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, lane))
  return [sent, ...stop()]
}

export function startClocks() {
  const beganMs = performance.now()
  const cpuBefore = process.cpuUsage()
  return () => {
    const { user, system } = process.cpuUsage(cpuBefore)
    return [(user + system) / 1e6, (performance.now() - beganMs) / 1000]
  }
}
