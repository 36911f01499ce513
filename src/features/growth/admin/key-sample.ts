// Finds the hash by which a topic's producers place their keys, from the last records of its partitions.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { CLIENTS_OF_HASH, hashOfKey, KEY_HASHES, type KeyHash, UNPLACED } from '../../../base/model/key-hashes.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { RefusedError, throwIfError } from '../../../client/client.ts'
import { nameOf } from '../../../client/partitions.ts'
import { fetchOnce } from '../../../client/records.ts'
import type { Growth } from '../model/growth.ts'

/** These bound the sample to some hundred megabytes, and it usually takes far less. */
const PARTITIONS_MAX = 64
const RECORDS_PER_PARTITION = 1000
const FETCHES_PER_PARTITION = 4
/** A fetch waits only for records that come from the tier. */
const FETCH = { maxBytes: 1 << 20, maxWaitMs: 1000 }
/** Another partitioner then matches the sample by chance less than once in a million. */
const EVIDENCE_BITS = 20

export interface KeySample {
  /** The number of distinct keys. A key that is in two partitions counts twice. */
  readonly keyCount: number
  /** For each hash, the keys that it would not have put where they are, and the place of one of them. */
  readonly misfits: Readonly<Record<KeyHash, { count: number; example: string | null }>>
}

/** The records before the cuts of earlier growths were placed among fewer partitions, and are left out. */
export async function sampleKeys(cluster: Cluster, topic: string, growth: Growth | null): Promise<KeySample> {
  const leaders = await cluster.connectToLeaders(topic)
  const step = Math.ceil(leaders.size / PARTITIONS_MAX)
  const chosen = [...leaders.keys()].filter((each) => each % step === 0).map((partition) => ({ topic, partition }))
  const starts = await cluster.offsets(chosen, EARLIEST)
  const ends = await cluster.offsets(chosen, LATEST)
  for (const each of [...starts, ...ends]) throwIfError(each.errorCode, `${nameOf(each)} cannot be sampled`)

  const none = () => ({ count: 0, example: null })
  const misfits: KeySample['misfits'] = { murmur2: none(), crc32: none(), fnv1a: none() }
  let keyCount = 0
  for (const [i, { partition }] of chosen.entries()) {
    const leader = leaders.get(partition)
    if (!leader) throw new RefusedError(ErrorCode.LeaderNotAvailable, `${topic}-${partition} has no leader`)
    const end = ends[i]!.offset
    const cuts = growth?.steps.map(({ cuts }) => cuts[partition] ?? 0) ?? []
    const seen = new Set<string>()

    let offset = Math.max(starts[i]!.offset, end - RECORDS_PER_PARTITION, ...cuts)
    for (let fetches = 0; offset >= 0 && offset < end && fetches < FETCHES_PER_PARTITION; fetches++) {
      const { records, nextOffset } = await fetchOnce(leader, topic, partition, offset, FETCH)
      for (const { key, offset: at } of records) {
        const text = key && Buffer.from(key).toString('latin1')
        if (key === null || seen.has(text!)) continue
        seen.add(text!)
        for (const hash of KEY_HASHES) {
          const hashed = hashOfKey(hash, key, 0, key.length)
          if (hashed === UNPLACED || hashed % leaders.size === partition) continue
          misfits[hash].count++
          misfits[hash].example ??= `offset ${at} of ${topic}-${partition}`
        }
      }
      offset = nextOffset
    }
    keyCount += seen.size
  }
  return { keyCount, misfits }
}

/** `named` is the hash that the operator or an earlier growth has named. Returns the hash, or why there is none. */
export function chooseHash(
  { keyCount, misfits }: KeySample,
  partitionCount: number,
  named: KeyHash | undefined,
): { readonly hash: KeyHash } | { readonly problem: string } {
  const best = named ?? KEY_HASHES.toSorted((a, b) => misfits[a].count - misfits[b].count)[0]!
  const { count, example } = misfits[best]
  if (count > 0) {
    const which = named === undefined ? `no hash explains the keys: the closest, ${best},` : best
    return {
      problem:
        `${which} would have put ${count} of ${keyCount} sampled keys elsewhere, such as the one at ${example}. ` +
        'Producers may name partitions, or use different partitioners, or partitions were added a short while ago',
    }
  }
  if (named !== undefined || keyCount * Math.log2(partitionCount) >= EVIDENCE_BITS) return { hash: best }

  const why = partitionCount === 1 ? 'one partition does not show' : `${keyCount} sampled keys are too few to show`
  const choices = KEY_HASHES.map((hash) => `${hash} for ${CLIENTS_OF_HASH[hash]}`).join('; ')
  return { problem: `${why} which hash the producers use. Name it: ${choices}` }
}
