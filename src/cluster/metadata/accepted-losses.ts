// Remembers the partitions in which an operator has given records up. In a compacted topic no log can tell such a gap
// from compaction, but a reader that keeps state must know. Pure.
import { INTEGER, TypedState, WORD } from './typed-state.ts'

/** The value is the wall time of the last acceptance. */
export const ACCEPTED_LOSS = new TypedState({
  name: 'millrace.loss.<topicId>.<partition>',
  key: { topicId: WORD, partition: INTEGER },
  value: INTEGER,
  goesWithTopic: true,
})
