// Warms a server up until its JIT compiler no longer raises its pace.
import type { Run } from './run.ts'
import { digits, median } from './statistics.ts'

/** The median of this many rounds hides one that stalled. */
const ROUNDS = 3
/** It bounds a fall too, since a disturbance may hide a rise. */
const CHANGE_MAX = 0.05

export function isFlat(paces: number[], rounds = ROUNDS): boolean {
  if (paces.length < 2 * rounds) return false
  return Math.abs(median(paces.slice(-rounds)) / median(paces.slice(-2 * rounds, -rounds)) - 1) <= CHANGE_MAX
}

/**
 * `round` resolves to its pace, and runs at least once. The compilers of several nodes share the cores, and so get
 * longer.
 */
export async function untilFlat(run: Run, round: () => Promise<number>) {
  const { side, row } = run.options
  const { nodes = 1 } = row
  const endAt = performance.now() + run.size(side.peer.warmUpSecondsMax * nodes, 0) * 1000
  const paces: number[] = []
  do paces.push(await round())
  while (!isFlat(paces, ROUNDS * nodes) && performance.now() < endAt)
  const state = isFlat(paces, ROUNDS * nodes) ? 'flat' : 'not yet flat'
  console.log(`# ${run.server.name} is ${state}, at requests/s: ${paces.map(digits).join(' ')}`)
  return { values: {} }
}

/** Small requests give the pace, since the disk limits them least. */
export async function warmUp(run: Run) {
  const topic = await run.topic({ partitions: 4, replicationFactor: run.options.row.nodes ?? 1 })
  const shared = { topic, partitions: 4, connections: 4, seconds: run.size(0.5, 0.1), bytesMax: 128 << 20 }
  return untilFlat(run, async () => {
    const batches = { ...shared, inflight: 5, acks: -1, records: 16, recordBytes: 1000 }
    await run.load('produce', batches)
    await run.load('fetch', { ...shared, maxBytes: 1 << 20 })
    await run.load('end-to-end', { ...batches, records: 1, rate: 4000, seconds: run.size(1, 0.1), drain: 0 })
    const small = { connections: 100, inflight: 1, acks: 1, records: 1, recordBytes: 100, seconds: run.size(2, 0.5) }
    const { requests, seconds } = await run.load('connections', { ...shared, ...small })
    return requests / seconds
  })
}
