// Joins mirrors to a shard.
//
// Owner: the shard.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ShardFeature } from '../../../server/shard/shard-feature.ts'
import type { MirrorSource } from '../config/sources.ts'
import { mirrorStateOf } from '../metadata/mirrors.ts'
import { readOnlyMessage } from '../model/mirror.ts'
import type { ChargeMirror, ShardMirrorReport } from './mirror-leader.ts'
import { MirrorPolicy, stateIn } from './mirror-policy.ts'
import { ShardMirrors } from './shard-mirrors.ts'

/** The control thread serves these to the shards. */
export interface MirrorControlCalls {
  charge: ChargeMirror
}

/** A shard serves these to the control thread. */
export interface MirrorShardCalls {
  /** It is null if the shard has never seen a mirror topic. */
  report(): ShardMirrorReport | null
  /** The settings of the source `changed` have been read again. */
  useSources(sources: readonly MirrorSource[], changed: string): void
}

export const mirrorOnShard: ShardFeature = {
  name: 'mirror',
  build(host) {
    const { core, logs } = host
    const { image } = core
    const mirrors = new ShardMirrors(core, logs, host.control<MirrorControlCalls>()?.charge)
    const calls: MirrorShardCalls = {
      report: () => mirrors.leader?.report() ?? null,
      useSources: (sources, changed) => mirrors.useSources(sources, changed),
    }
    host.addParts([mirrors])
    return {
      calls,
      listener: mirrors,
      policyOf(topic) {
        const state = mirrorStateOf(image, topic)
        return state && new MirrorPolicy(state)
      },
      requests: {
        explain(error, { topic }) {
          const state = error === ErrorCode.PolicyViolation ? stateIn(logs.manager.policiesOf(topic)) : null
          return state && { message: readOnlyMessage(topic, state) }
        },
      },
      open: () => mirrors.open(),
      onDirectoryLost: () => void mirrors.close(),
      whenIdle: (log) => mirrors.leader?.idle(log),
    }
  },
}
