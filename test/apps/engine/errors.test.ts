// Tests which of the engine's errors each error code of a shard becomes.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import {
  AppendRefusedError,
  appendError,
  DiskFullError,
  LogReadError,
  OffsetOutOfRangeError,
  RecordTooLargeError,
  readError,
  TopicNotFoundError,
} from '../../../src/client/log/errors.ts'

test.each([
  [ErrorCode.UnknownTopicOrPartition, TopicNotFoundError],
  [ErrorCode.MessageTooLarge, RecordTooLargeError],
  [ErrorCode.InvalidTimestamp, AppendRefusedError],
  [ErrorCode.KafkaStorageError, DiskFullError],
  [ErrorCode.CorruptMessage, AppendRefusedError],
])('an append that gets %i', (code, kind) => {
  const error = appendError(code, 'events-0')
  expect(error).toBeInstanceOf(kind)
  expect(error.message).toContain('events-0')
})

test.each([
  [ErrorCode.OffsetOutOfRange, OffsetOutOfRangeError],
  [ErrorCode.NotLeaderOrFollower, TopicNotFoundError],
  [ErrorCode.KafkaStorageError, LogReadError],
])('a read that gets %i', (code, kind) => {
  const error = readError(code, 'events-0', 7)
  expect(error).toBeInstanceOf(kind)
  expect(error.message).toContain('events-0')
})
