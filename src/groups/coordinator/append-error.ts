// Translates the error of a coordinator's append for its client, which only needs to know whether to retry, and where.
import { ErrorCode } from '../../base/model/error-codes.ts'

/** The offsets of one request are one batch, so that all or none are stored. If that is too long, the error says so. */
export function offsetsAppendError(error: number): number {
  const isTooLong = error === ErrorCode.MessageTooLarge || error === ErrorCode.RecordListTooLarge
  return isTooLong ? ErrorCode.InvalidCommitOffsetSize : appendError(error)
}

export function appendError(error: number): number {
  switch (error) {
    case ErrorCode.UnknownTopicOrPartition:
    case ErrorCode.NotEnoughReplicas:
    case ErrorCode.NotEnoughReplicasAfterAppend:
    case ErrorCode.RequestTimedOut:
      return ErrorCode.CoordinatorNotAvailable
    case ErrorCode.NotLeaderOrFollower:
    case ErrorCode.KafkaStorageError:
      return ErrorCode.NotCoordinator
    case ErrorCode.MessageTooLarge:
    case ErrorCode.RecordListTooLarge:
    case ErrorCode.InvalidFetchSize:
      return ErrorCode.UnknownServerError
    default:
      return error
  }
}
