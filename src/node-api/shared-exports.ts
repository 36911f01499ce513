// The exports that `millrace` and `millrace/client` both have.
export {
  AppendRefusedError,
  BufferFullError,
  EngineClosedError,
  EngineError,
  FencedError,
  HandlerTimeoutError,
  InvalidTopicError,
  LogReadError,
  OffsetConflictError,
  OffsetOutOfRangeError,
  RecordTooLargeError,
  SchemaError,
  SendTimeoutError,
  TopicNotFoundError,
  TransactionError,
  UnsupportedError,
} from '../client/log/errors.ts'
export type { LogBatch } from '../client/log/log-batch.ts'
export type { LogHeader, LogRecord, RecordInput, SentRecord } from '../client/log/records.ts'
export type { Consumer, FailurePlace, Handler, MemberOptions } from './consumer.ts'
export type {
  BatchOptions,
  ConsumedBatch,
  ConsumedRecord,
  ConsumeOptions,
  GroupOptions,
  StoredOffsets,
} from './consuming.ts'
export type { Log, LogTopicOptions } from './log.ts'
export type { SchemaChoice } from './schemas.ts'
export type { AppendOptions, PartitionEnds, ReadFrom, ReadOptions, SendOptions, TailOptions, Topic } from './topic.ts'
export type { Transaction, TransactionOptions } from './transaction.ts'
export type { Job, ReleaseOptions, WorkOptions } from './working.ts'
