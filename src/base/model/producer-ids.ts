// Keeps the producer ids of two sites apart. Pure.
//
// A partition knows a producer only by its id, and takes a batch with a known id and sequence for a retry. If every
// cluster counted ids from 0, a producer that outlives a failover would share its id with one of the second site. A
// new cluster therefore takes its first id from a site range.
//
// Apache Kafka and earlier releases do count from 0. So a cluster jumps to a higher site range when it gets its first
// mirror. That ends its own low ids, if it has any, and tells its shards that low ids may now come from another site.
// Both steps are ordinary ProducerIdsRecords, so they also hold after a return to Apache Kafka or an earlier release.
//
// A range begins at a random id. Choosing one above the source's would not do: a mirror has no right to ask a source
// for an id, and two mirrors of one source would choose the same. Two sites that hand out a hundred million ids each
// have overlapping ranges at most once in 490,000 cases.

import { type Uuid, uuidToWords } from './uuid.ts'

/** No cluster counts this far from 0: at ten thousand ids a second it would take three years. */
export const FIRST_RANGES = { start: 1e12, width: 9.8e13 }
/** The last range has room for 10^14 ids below 10^15. Released nodes read no more digits in `millrace.producer-ids`. */
export const MIRROR_RANGES = { start: 1e14, width: 8e14 }

/** An id outside the site ranges may have been handed out by several clusters. */
export function isInSiteRange(producerId: number): boolean {
  return producerId >= FIRST_RANGES.start
}

export function hasJumped(nextProducerId: number): boolean {
  return nextProducerId >= MIRROR_RANGES.start
}

/** Returns whether the id is a low one in a cluster that has jumped, where it may come from another site. */
export function isRetiredProducerId(producerId: number, nextProducerId: number): boolean {
  return hasJumped(nextProducerId) && !isInSiteRange(producerId)
}

/** Returns the first id of the site range that a random uuid stands for. */
export function siteRangeStart(seed: Uuid, { start, width }: typeof FIRST_RANGES): number {
  // The first and the last word of a random uuid have no fixed bits. Together they give the 53 bits of a number.
  const words = uuidToWords(seed)
  const drawn = (words[0]! >>> 11) * 2 ** 32 + (words[3]! >>> 0)
  return start + Math.floor((drawn / 2 ** 53) * width)
}

/**
 * A broker that relays a client's records to another partition writes them with an id of its own, and this epoch. A
 * client's epoch begins at 0, and gets a new id before it is this high.
 */
export const RELAY_EPOCH = 0x7fff
