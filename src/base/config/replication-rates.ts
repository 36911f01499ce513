// Defines the replication throttles (KIP-73, KIP-113). They exist only as dynamic settings, since operators set them
// for a reassignment. Pure data.
import type { KeyFacts } from './values.ts'

const facts: KeyFacts = { type: 'LONG', default: '9223372036854775807', min: 0, update: 'per-broker' }

export const LEADER_RATE = 'leader.replication.throttled.rate'
export const FOLLOWER_RATE = 'follower.replication.throttled.rate'
export const LOG_DIRS_RATE = 'replica.alter.log.dirs.io.max.bytes.per.second'

export const replicationRates: ReadonlyMap<string, KeyFacts & { readonly documentation: string }> = new Map([
  [
    LEADER_RATE,
    {
      ...facts,
      documentation: 'The replication throttle for sending to followers outside the ISR, in bytes per second.',
    },
  ],
  [
    FOLLOWER_RATE,
    {
      ...facts,
      documentation: 'The replication throttle for fetching as a follower outside the ISR, in bytes per second.',
    },
  ],
  [
    LOG_DIRS_RATE,
    { ...facts, documentation: 'The throttle for moving replicas between log directories, in bytes per second.' },
  ],
])
