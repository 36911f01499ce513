// Assembles a shard's parts for Fetch, and for the calls to the owner of a partition.

import { LIMITS } from '../../../base/config/limits.ts'
import { RACK_AWARE_SELECTOR } from '../../../base/config/replica-selector.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { AbortedSearch } from '../../../storage/log/read/aborted-search.ts'
import { LogReader } from '../../../storage/log/read/reader.ts'
import { SendSuspicion } from '../../../storage/log/read/send-suspicion.ts'
import { TimeLookup } from '../../../storage/log/read/time-lookup.ts'
import { FetchSessions } from '../../api/fetch-sessions.ts'
import { OwnerCalls } from '../cross-shard/owner-calls.ts'
import type { LocalLogs } from '../local-logs.ts'
import { MetadataWaits } from '../metadata-waits.ts'
import type { Replication } from '../replica/replication.ts'
import type { ShardCore } from '../shard-core.ts'
import type { ShardOptions } from '../shard-options.ts'
import { CommitWaits } from './commit-waits.ts'
import { CrossShardFetches } from './cross-shard-fetches.ts'
import { Fetches } from './fetches.ts'
import { NodeSessionSlots } from './node-session-slots.ts'
import { PartitionReads } from './partition-reads.ts'
import { epochEndOf, Queries } from './queries.ts'
import { RecordDeletions } from './record-deletions.ts'

export type Reading = Readonly<ReturnType<typeof assembleReading>>

export function assembleReading(
  core: ShardCore,
  logs: LocalLogs,
  replication: Replication | null,
  { background, lossMs }: ShardOptions,
) {
  const { settings, clock, disk, arenas, holds, tables, wakeAgain: wake } = core
  const { files, indexes, directWrites } = logs.storage
  const { tier } = logs
  const aborted = new AbortedSearch(disk, indexes, logs.upkeep.abortedIndexes.rebuild)
  const suspicion = new SendSuspicion({
    holds,
    clock,
    inspect: (log, segment) => logs.upkeep.inspector.inspect(log, segment),
  })
  const reader = new LogReader(disk, files, tables, holds, indexes, suspicion)
  const verify = (log: PartitionLog, offset: number) => logs.upkeep.inspector.verify(log, offset)
  const reads = new PartitionReads({ ...core, replication, tier, reader, aborted, suspect: verify })
  const metadataWaitMsMax = core.hasFollowers ? LIMITS.newerMetadataWaitMsMax : 0
  const metadataWaits = new MetadataWaits({ clock, waitMsMax: metadataWaitMsMax, wake })
  const sessions = new FetchSessions({
    slots: new NodeSessionSlots(core),
    bytesMax: LIMITS.fetchSessionBytesMax,
    partitionCount: () => core.image.topics.partitionCount,
    random: core.random,
  })
  const fetches = new Fetches({
    ...core,
    sessions,
    fetchBytesMax: settings['fetch.max.bytes'],
    selectsByRack: settings['replica.selector.class'] === RACK_AWARE_SELECTOR,
    metadataWaitMsMax,
    reads,
    allCounters: core.totals,
    wake,
  })
  const crossShardFetches = new CrossShardFetches({ ...core, reads, wake })

  const commits = new CommitWaits(core)
  const lookup = new TimeLookup(disk, files, arenas, holds, indexes, (search) => background.findRecord(search))
  const queries = new Queries({ ...core, lookup, tier, commits, verify, sync: (log) => directWrites.sync(log), lossMs })
  const deletions = new RecordDeletions({ ...core, starts: logs.starts, commits, replication })
  const ownerCalls = new OwnerCalls(core, {
    offsetFor: (log, query) => queries.offsetFor(log, query),
    epochEnd: async (log, query) => epochEndOf(log, query),
    deleteBefore: (log, deletion) => deletions.deleteBefore(log, deletion),
  })
  return { aborted, reads, metadataWaits, fetches, crossShardFetches, commits, ownerCalls }
}
