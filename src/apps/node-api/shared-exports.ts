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
} from '../../client/log/errors.ts'
export type { LogBatch } from '../../client/log/log-batch.ts'
export type { LogHeader, LogRecord, RecordInput, SentRecord } from '../../client/log/records.ts'
export type { Consumer, ConsumerStats, PartitionLag } from './consumer.ts'
export type { BatchOptions, ConsumedBatch, ConsumeOptions } from './consuming.ts'
export type { ConsumedRecord } from './delivered.ts'
export type { GroupOptions, StoredOffsets } from './group-member.ts'
export type { Job, ReleaseOptions } from './job.ts'
export type { CloseOptions, Log, LogStats, LogTopicOptions } from './log.ts'
export type { FailurePlace, Handler, MemberOptions } from './member-options.ts'
export { type NestContext, type NestMessage, NestTransport, type NestTransportOptions } from './nest-transport.ts'
export { type OpenTelemetryApi, traceWithOpenTelemetry } from './open-telemetry.ts'
export type { ConsumerEvents, GivenUp, PartitionName } from './reports.ts'
export type { SchemaChoice } from './schemas.ts'
export type { AppendOptions, PartitionEnds, ReadFrom, ReadOptions, SendOptions, TailOptions, Topic } from './topic.ts'
export type { HandleTrace, SendTrace } from './tracing.ts'
export type { Transaction, TransactionOptions } from './transaction.ts'
export type { WorkOptions } from './working.ts'
