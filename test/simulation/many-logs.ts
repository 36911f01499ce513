// Writes and reads the very many partitions of the topic `logs` on a small node.
import { expect } from 'vitest'
import { Pieces } from '../../src/base/memory/pieces.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import type { ProduceCall } from '../../src/server/api/00-produce.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import type { Appended, SmallNode } from './small-node.ts'

/** By partition, offset → value. */
export type Acked = Map<number, string>[]

/** The partition's values, from segments and memory. */
export function valuesOf(node: SmallNode, partition: number): Map<number, string> {
  const log = node.logOf('logs', partition)
  const runs: Uint8Array[] = []
  for (const segment of log.segments) {
    if (segment.drainedBytes > 0) runs.push(node.disk.bytesOf(segment.path).subarray(0, segment.drainedBytes))
  }
  for (let i = 0; i < (log.tail?.count ?? 0); i++) {
    const { arena, offset, length } = log.tail!.at(i)
    runs.push(node.arenas[arena]!.bytes.slice(offset, offset + length))
  }
  return new Map(
    runs.flatMap((run) => recordsIn(Buffer.from(run)).map(({ offset, value }) => [offset, value] as const)),
  )
}

export function checkPartition(node: SmallNode, acked: Acked, partition: number): void {
  const { disk } = node
  const left = disk.operationsLeft
  disk.operationsLeft = Number.POSITIVE_INFINITY
  const values = valuesOf(node, partition)
  expect([...values.keys()], `${partition}: offsets have no gap`).toEqual(Array.from(values, (_, i) => i))
  expect(node.logOf('logs', partition).durableOffset).toBe(values.size)
  for (const [offset, value] of acked[partition]!) expect(values.get(offset), `${partition} at ${offset}`).toBe(value)
  // Records that survived without an acknowledgement must stay from now on.
  for (const [offset, value] of values) acked[partition]!.set(offset, value)
  disk.operationsLeft = left
}

/** Appends as if the requests had arrived back to back. */
export class Client {
  readonly #node: SmallNode
  readonly #pieces: Pieces[]

  constructor(node: SmallNode) {
    this.#node = node
    this.#pieces = node.arenas.map((arena) => new Pieces(arena))
  }

  append(via: number, partition: number, batch: Uint8Array, topic = 'logs'): Promise<Appended> {
    const shard = this.#node.shards[via]!
    const offset = this.#pieces[via]!.put(batch)
    const block = shard.core.arena.blockOf(offset)
    const response = new Promise<Appended>((resolve) => {
      const onAppended = (_row: number, error: number, baseOffset: number) => resolve({ error, baseOffset })
      const call = { block, acks: -1, apiVersion: 13, transactionalId: null, onAppended } as unknown as ProduceCall
      const route = shard.routes.topicByName(topic)!.partitions[partition]!
      shard.produces.append(call, 0, route, offset, batch.length, null)
    })
    shard.core.arena.release(block)
    return response
  }

  close(): void {
    for (const pieces of this.#pieces) pieces.close()
  }
}

/** Appends one record to each of `count` consecutive partitions, starting at a random one. */
export async function load(node: SmallNode, acked: Acked, random: () => number, count: number): Promise<void> {
  const client = new Client(node)
  const first = random() % acked.length
  let pending: Promise<unknown>[] = []
  for (let i = 0; i < count; i++) {
    const partition = (first + i) % acked.length
    const value = `${partition}: ${random()}`
    const response = client.append(random() % node.shards.length, partition, batchOf([value]))
    pending.push(
      response.then(({ error, baseOffset }) => {
        expect(error).toBe(ErrorCode.None)
        acked[partition]!.set(baseOffset, value)
      }),
    )
    if (pending.length < 200) continue
    await node.settle(Promise.all(pending))
    pending = []
  }
  await node.settle(Promise.all(pending))
  client.close()
}
