import type { Uuid } from '../../base/model/uuid.ts'

/** A partition that the last run's journals or checkpoints have data for, but metadata does not have. */
export interface UnknownPartition {
  readonly topicId: Uuid
  readonly partition: number
}
