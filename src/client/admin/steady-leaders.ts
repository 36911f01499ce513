// Decides whether the silence of all transaction coordinators is evidence that a transaction hangs. Pure.
//
// Each broker responds by its own metadata. While a coordinator changes, the old one may have resigned and the new one
// may not know of its election, so both list nothing, without an error. And a deposed leader of the transaction's
// partition never sees its marker. So each broker is asked for the leaders before the lookup, and again after it.
import { TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'

interface Leadership {
  readonly partitionIndex: number
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** The topics of each broker's Metadata response, by its id. A broker that has not responded is left out. */
export type LeaderViews = ReadonlyMap<
  number,
  readonly { readonly name: string | null; readonly partitions: readonly Leadership[] }[]
>

/**
 * Whether all brokers have named the same leaders both times, for the coordinators and for these partitions, and each
 * of those leaders has responded both times.
 */
export function areLeadersSteady(
  before: LeaderViews,
  after: LeaderViews,
  suspects: readonly { readonly topic: string; readonly partition: number }[],
): boolean {
  const wanted = new Set(suspects.map(({ topic, partition }) => `${topic} ${partition}`))
  const named = new Map<string, Leadership>()
  for (const { name, partitions } of [...before.values(), ...after.values()].flat()) {
    for (const each of partitions) {
      const key = `${name} ${each.partitionIndex}`
      if (name !== TRANSACTIONS_TOPIC && !wanted.has(key)) continue
      const { leaderId, leaderEpoch } = named.get(key) ?? each
      if (leaderId !== each.leaderId || leaderEpoch !== each.leaderEpoch) return false
      if (!before.has(leaderId) || !after.has(leaderId)) return false
      named.set(key, each)
    }
  }
  return true
}
