// Reads where a dead letter comes from. Pure.

import { DEAD_LETTER_HEADER } from '../base/config/groups/dead-letter-topics.ts'
import type { RecordToProduce } from './records.ts'

type NumberName = 'partition' | 'offset' | 'delivery.count'
type Letter = Pick<RecordToProduce, 'headers'>

/** Returns the empty string if the record has no such header. */
export function letterText(
  { headers }: Letter,
  name: 'group' | 'topic' | 'message' | 'failure' | 'seal' | NumberName,
): string {
  const value = headers?.findLast(({ key }) => key === DEAD_LETTER_HEADER + name)?.value
  return value ? Buffer.from(value).toString() : ''
}

export function letterNumber(letter: Letter, name: NumberName): number | null {
  const text = letterText(letter, name)
  return /^\d{1,15}$/.test(text) ? Number(text) : null
}
