// Assembles a shard's parts for tiered storage, and is all that the rest of the shard sees of them. The first tiered
// log builds them.

import { cleanerSettings } from '../../../cluster/metadata/cleaner-settings.ts'
import { type TierReport, totalOf } from '../../../services/tier/contract.ts'
import { AbortedSearch, type RebuildAborted } from '../../../storage/log/read/aborted-search.ts'
import type { ShardCore } from '../shard-core.ts'
import type { ShardOptions } from '../shard-options.ts'
import type { ShardPart } from '../shard-part.ts'
import { TierCalls } from './tier-calls.ts'
import { TierFiles } from './tier-files.ts'
import { TierOffsets } from './tier-offsets.ts'
import { TierReads } from './tier-reads.ts'
import { Tiering, type TieringOptions } from './tiering.ts'

export { TierTimeout } from './tier-calls.ts'
export type { Lease } from './tier-reads.ts'

export interface ShardTier {
  readonly replicas: Pick<Tiering, 'open' | 'close' | 'claim' | 'catchUp' | 'discard'>
  readonly files: Pick<TierFiles, 'advanceStart'>
  readonly reads: Pick<TierReads, 'read' | 'hasFailed' | 'lease' | 'copy'>
  readonly offsets: TierOffsets
  readonly parts: readonly ShardPart[]
  report(): TierReport
}

type TieredLogs = Pick<TieringOptions, 'storage' | 'manager' | 'starts' | 'areAllInSync' | 'trustedMs' | 'inspect'> & {
  readonly rebuildAborted: RebuildAborted
}

export function assembleTier(core: ShardCore, logs: TieredLogs, thread: ShardOptions['tier']): ShardTier {
  const { settings, clock, disk, log, wakeAgain } = core
  const calls = new TierCalls(thread, clock, wakeAgain)
  const files = new TierFiles(disk, logs.storage)
  const replicas = new Tiering({
    ...core,
    ...logs,
    calls,
    tierFiles: files,
    aborted: new AbortedSearch(disk, logs.storage.indexes, logs.rebuildAborted),
    intervalMs: settings['remote.log.manager.task.interval.ms'],
    rollMs: settings['millrace.tier.roll.ms'],
    cleaner: () => cleanerSettings(core.image.configs, settings),
    wake: wakeAgain,
  })
  const reads = new TierReads({
    ...core,
    call: calls.within(Number.POSITIVE_INFINITY),
    onReadFailure: ({ message }) => log.error(`a read from the tier failed: ${message}`),
  })
  const report = () => totalOf([replicas.report, ...reads.problems.map((problem) => ({ problem, failures: 1 }))])
  return { replicas, files, reads, offsets: new TierOffsets(calls), parts: [replicas, calls, reads], report }
}
