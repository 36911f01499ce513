// Remembers a DeleteRecords that a replica has missed because its broker was down. That replica may be elected before
// it has fetched again: as an eligible one, or uncleanly. Pure.
import { INTEGER, separated, TypedState, WORD } from './typed-state.ts'

/**
 * The value is a leader epoch and a log start offset. Only the records of that epoch and earlier ones are deleted,
 * since a later leader with a shorter log uses the offsets again.
 */
export const MISSED_DELETION = new TypedState({
  name: 'millrace.deleted.<topicId>.<partition>',
  key: { topicId: WORD, partition: INTEGER },
  value: separated(':', INTEGER),
  goesWithTopic: true,
})
