// Tells a dead letter that a broker has written from an imitation, which any writer of its topic can make. Pure.
//
// The seal is a header with an HMAC of all the rest of the letter. Its key never leaves the brokers, so a tool sends a
// letter's digest and seal to one of them.

import { createHash, createHmac, timingSafeEqual } from 'node:crypto'
import { DEAD_LETTER_HEADER } from '../base/config/groups/dead-letter-topics.ts'
import type { RecordToAppend } from '../base/wire/record-batch-builder.ts'

export const SEAL_HEADER = `${DEAD_LETTER_HEADER}seal`

/** The timestamp is left out, because the topic may replace it. */
export function letterDigest({ key, value, headers = [] }: Omit<RecordToAppend, 'timestampMs'>): string {
  const others = headers.filter((header) => header.key !== SEAL_HEADER)
  const hash = createHash('sha256')
  for (const part of [key, value, ...others.flatMap((header) => [Buffer.from(header.key), header.value])]) {
    // With its length, no byte can pass from one part to the next.
    hash.update(`${part?.length ?? -1} `)
    if (part) hash.update(part)
  }
  return hash.digest('base64url')
}

/** The secret also makes the salts of unknown SCRAM users, whose inputs never begin with this word. */
export function sealOf(digest: string, secret: string): string {
  return createHmac('sha256', secret).update(`letter ${digest}`).digest('base64url')
}

export function isSealOf(seal: string, digest: string, secret: string): boolean {
  const given = Buffer.from(seal)
  const expected = Buffer.from(sealOf(digest, secret))
  return given.length === expected.length && timingSafeEqual(given, expected)
}
