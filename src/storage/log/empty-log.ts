// The state of a log that has no records, and whose next record gets a given offset.

import { LeaderEpochs } from '../../cluster/replication/leader-epochs.ts'
import type { LogIdentity } from './identity.ts'
import type { RecoveredLog } from './recovered-log.ts'
import { Segment } from './segment/segment.ts'

export function emptyLogAt(identity: LogIdentity, offset: number, leaderEpoch = 0): RecoveredLog {
  return {
    leaderEpoch,
    logStartOffset: offset,
    endOffset: offset,
    segments: [new Segment(identity, offset, 0)],
    leaderEpochs: new LeaderEpochs(),
    producers: null,
    transactions: null,
  }
}
