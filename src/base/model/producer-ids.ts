// Keeps the producer ids of two sites apart. Pure.
//
// A partition knows a producer only by its id, and takes a batch with a known id and sequence for a retry. Every
// cluster counts ids from 0, so a producer that outlives a failover would share its id with one of the second site. A
// cluster therefore jumps to a site range when it gets its first mirror, and counts on from there. The jump is an
// ordinary ProducerIdsRecord, so it also holds after a return to Apache Kafka or to an earlier release.
//
// A range begins at a random id. Choosing one above the source's would not do: a mirror has no right to ask a source
// for an id, and two mirrors of one source would choose the same. Two sites that hand out a hundred million ids each
// have overlapping ranges once in four million cases.

import { type Uuid, uuidToWords } from './uuid.ts'

/** No cluster counts this far from 0: at a million ids a second it would take three years. */
const SITE_RANGES_START = 1e14
/** The last range has room for 10^14 ids below 10^15. Released nodes read no more digits in `millrace.producer-ids`. */
const SITE_RANGES_WIDTH = 8e14

/** An id outside the site ranges may have been handed out by several clusters. */
export function isInSiteRange(producerId: number): boolean {
  return producerId >= SITE_RANGES_START
}

/** Returns whether the id dates from before the cluster's jump, so that no new producer should get it. */
export function isRetiredProducerId(producerId: number, nextProducerId: number): boolean {
  return isInSiteRange(nextProducerId) && !isInSiteRange(producerId)
}

/** Returns the first id of the site range that a random uuid stands for. */
export function siteRangeStart(seed: Uuid): number {
  // The first and the last word of a random uuid have no fixed bits. Together they give the 53 bits of a number.
  const words = uuidToWords(seed)
  const drawn = (words[0]! >>> 11) * 2 ** 32 + (words[3]! >>> 0)
  return SITE_RANGES_START + Math.floor((drawn / 2 ** 53) * SITE_RANGES_WIDTH)
}

/**
 * A broker that relays a client's records to another partition writes them with an id of its own, and this epoch. A
 * client's epoch begins at 0, and gets a new id before it is this high.
 */
export const RELAY_EPOCH = 0x7fff
