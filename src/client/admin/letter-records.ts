// Finds the record that a dead letter stands for. Anybody with Write on the dead-letter topic can forge a letter, and a
// redrive writes with its operator's rights.
//
// Invariant: the record is the committed original, or a copy for which a broker's seal or the operator vouches. Only a
// cluster without ACLs takes any other copy, and only in place of an original that is gone.

import { DEAD_LETTER_HEADER } from '../../base/config/groups/dead-letter-topics.ts'
import { chunksOf } from '../../base/lib/chunks.ts'
import { CHECK_SEALS, SEALS_PER_CALL_MAX } from '../../base/model/private-calls.ts'
import type { Client } from '../client.ts'
import { letterNumber, letterText } from '../dead-letter-headers.ts'
import { letterDigest } from '../dead-letter-seals.ts'
import type { FetchedRecord } from '../records.ts'
import { callBroker } from './private-calls.ts'

/** A record that is this much younger than its letter is another one, in a new topic of the same name. */
const CLOCK_SKEW_MS_MAX = 60_000
/** A longer header is no seal, and is not sent to a broker. */
const SEAL_LENGTH_MAX = 64

const NO_COPY = 'it has no copy of its record, and its topic no longer has that'
const UNPROVEN_COPY = 'its record is gone or aborted, and anybody who may write a letter could have made its copy'
const OTHER_RECORD = 'its copy differs from the record that its topic has at that offset'

export interface CopyTrust {
  /** A broker has sealed the letter, or the operator trusts it. */
  readonly isVouchedFor: boolean
  /** The cluster has no ACLs, so the letter's writer could write to the topic anyway. */
  readonly isOpen: boolean
}

/** Resolves to those of the letters that a broker of this cluster has written. Through Apache Kafka it is none. */
export async function sealedAmong(broker: Client, letters: readonly FetchedRecord[]): Promise<Set<FetchedRecord>> {
  const sealed = new Set<FetchedRecord>()
  const claiming = letters.filter((letter) => letterText(letter, 'seal') !== '')
  for (const chunk of chunksOf(claiming, SEALS_PER_CALL_MAX)) {
    const claims = chunk.map((each) => ({
      digest: letterDigest(each),
      seal: letterText(each, 'seal').slice(0, SEAL_LENGTH_MAX),
    }))
    const verdicts = await callBroker(broker, CHECK_SEALS, { letters: claims })
    for (const [i, letter] of chunk.entries()) if (verdicts?.[i]) sealed.add(letter)
  }
  return sealed
}

/** Resolves to the record, or to why the letter cannot be returned. `recordAt` must find only committed records. */
export async function recordOfLetter<Found extends FetchedRecord>(
  letter: Found,
  { isVouchedFor, isOpen }: CopyTrust,
  recordAt: (offset: number) => Promise<Found | undefined>,
): Promise<Found | string> {
  const copy = hasCopy(letter) ? { ...letter, headers: ownHeadersOf(letter) } : null
  if (copy !== null && isVouchedFor) return copy

  const offset = letterNumber(letter, 'offset')
  const original = offset === null ? undefined : await recordAt(offset)
  if (original === undefined || original.timestampMs > letter.timestampMs + CLOCK_SKEW_MS_MAX) {
    if (copy === null) return NO_COPY
    return isOpen ? copy : UNPROVEN_COPY
  }
  // A consumer may add headers to a letter, such as those of a trace, also to one that had no room for a copy.
  const isSame =
    (letter.key === null && letter.value === null) ||
    (areSame(letter.key, original.key) && areSame(letter.value, original.value))
  return isSame ? original : OTHER_RECORD
}

/** Returns whether the operator's trust in the copy would lift the problem. */
export function isDoubt(problem: string): boolean {
  return problem === UNPROVEN_COPY || problem === OTHER_RECORD
}

export function hasCopy(letter: FetchedRecord): boolean {
  return letter.key !== null || letter.value !== null || ownHeadersOf(letter).length > 0
}

function ownHeadersOf({ headers }: FetchedRecord) {
  return headers.filter(({ key }) => !key.startsWith(DEAD_LETTER_HEADER))
}

function areSame(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0
}
