// A group's state on a partition, as it goes to another shard of this node with the partition. It is plain data.
//
// The stored state has no locks. So a queue that was only loaded again would deliver the running jobs a second time,
// and reject their acknowledgements. All threads read the same monotonic clock, so the times of locks and waits stay
// valid.

import type { SharePartitionCopy } from '../../../groups/share/share-partition.ts'
import type { ShareGroupConfigs } from '../coordinators/group-settings.ts'
import type { Totals } from './partition-reports.ts'
import type { StateVersion } from './stored-state.ts'

export interface DriverCopy {
  readonly members: readonly string[]
  readonly machine: SharePartitionCopy
  readonly loadedSettings: ShareGroupConfigs
  readonly version: StateVersion
}

export interface MovedQueue {
  readonly groupId: string
  readonly driver: DriverCopy
  readonly totals: Totals
  readonly failures: readonly (readonly [key: string, text: string])[]
}
