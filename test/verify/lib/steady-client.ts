// A healthy client that shows what others suffer from a load: it produces a record with acks=all and fetches it, every
// few milliseconds.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, fetch, produce } from '../../kit/client.ts'
import { recordBatch } from './records.ts'

/**
 * Runs until `load` has ended, and resolves to the time of each round in milliseconds. Rejects if a record does not
 * come back.
 */
export async function steadyLatencies(client: Client, topic: string, load: Promise<unknown>): Promise<number[]> {
  const latenciesMs: number[] = []
  let isOver = false
  const end = () => (isOver = true)
  for (load.then(end, end); !isOver; await sleep(2)) {
    const startedMs = performance.now()
    const { errorCode, baseOffset } = await produce(client, topic, 0, recordBatch([`${startedMs}`]))
    const { bytes } = await fetch(client, topic, 0, baseOffset)
    latenciesMs.push(performance.now() - startedMs)
    if (errorCode !== 0 || !bytes.includes(`${startedMs}`))
      throw new Error(`the healthy client has lost a record, with error ${errorCode}`)
  }
  await load
  return latenciesMs
}

export function percentile(values: number[], share: number): number {
  return values.sort((a, b) => a - b)[Math.floor(values.length * share)]!
}
