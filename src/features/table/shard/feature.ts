// Joins tables to a shard. Until a batch has a condition, the shard has no part and no policy of them.
//
// Owner: the shard.
import { Lazy } from '../../../base/lib/lazy.ts'
import type { ShardFeature } from '../../../server/shard/shard-feature.ts'
import { Conditions } from './conditions.ts'
import { currentEnds } from './current-end.ts'

export const tableOnShard: ShardFeature = {
  name: 'table',
  build(host) {
    const conditions = new Lazy(
      () => new Conditions(host.core, () => host.produces.stampMs),
      (built) => host.addParts([built]),
    )
    return {
      judge: (log, batch, condition) => conditions.get().judge(log, batch, condition),
      requests: currentEnds(host),
    }
  },
}
