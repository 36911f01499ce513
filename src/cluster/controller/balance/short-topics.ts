// Marks the topics that have fewer replicas than the default, because the cluster had too few brokers when they were
// created. Pure.

import type { Uuid } from '../../../base/model/uuid.ts'
import { INTEGER, TypedState, WORD } from '../../metadata/typed-state.ts'

/** The value is the replication factor that the topic is to reach. */
export const SHORT_TOPIC = new TypedState<{ topicId: Uuid }, number>({
  name: 'millrace.replicas.<topicId>',
  key: { topicId: WORD },
  value: INTEGER,
  goesWithTopic: true,
})
