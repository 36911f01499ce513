// Bugs in the order of the steps by which shards begin, trade partitions and end.

import { ShardChanges } from '../../../src/server/shard/changes/shard-changes.ts'
import { ShardMoves } from '../../../src/server/shard/changes/shard-moves.ts'
import { CheckpointWriter } from '../../../src/storage/journal/checkpoint-writer.ts'
import { Storage } from '../../../src/storage/shard-storage/storage.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { type Canary, canaryAround } from '../canary.ts'
import { around, together } from '../replace-method.ts'

const MISSES_A_SHARD = /whose checkpoints cannot all be read/

export const SHARD_CANARIES: Record<string, Canary> = {
  'shard-counted-before-its-checkpoint': canaryAround(
    MISSES_A_SHARD,
    ShardChanges.prototype,
    'countShards',
    async (original, _shard, count) => {
      await original(count + 1)
      return original(count)
    },
  ),
  'taken-log-without-a-row': {
    breaks: /but was synced to|is found damaged/,
    install: () => {
      let isTaking = false
      return together(
        around(ShardMoves.prototype, 'takePartitions', (original, _shard, frozen) => {
          isTaking = true
          return original(frozen).finally(() => {
            isTaking = false
          })
        }),
        around(Storage.prototype, 'checkpointAgain', async (original) => (isTaking ? undefined : original())),
      )
    },
  },
  'ended-shard-still-counted': canaryAround(
    MISSES_A_SHARD,
    CheckpointWriter.prototype,
    'countShards',
    (original, writer, count) => {
      writer.mostShards = Math.max(writer.mostShards ?? 0, count)
      original(writer.mostShards)
    },
  ),
  'newer-checkpoint-removed-first': {
    breaks: /is the last that can be read/,
    install: () => {
      let heldBack: [FakeDisk, string][] | null = null
      return together(
        around(FakeDisk.prototype, 'remove', async (original, disk, path) =>
          heldBack !== null && path.includes('.checkpoint-') ? void heldBack.push([disk, path]) : original(path),
        ),
        around(CheckpointWriter.prototype, 'remove', async (original) => {
          const removals: [FakeDisk, string][] = []
          heldBack = removals
          await original()
          heldBack = null
          for (const [disk, path] of removals.reverse()) await disk.remove(path)
        }),
      )
    },
  },
  'arena-freed-with-batches-in-it': {
    breaks: /released more often than it was held|is found damaged|bad CRC/,
    install: () =>
      together(
        around(ShardChanges.prototype, 'drainBatchesOf', async () => undefined),
        around(ShardChanges.prototype, 'isUnused', async () => true),
      ),
  },
}
