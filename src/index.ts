// Lists the public exports of the package.

export { Broker, type BrokerOptions } from './broker/embedded-broker.ts'
export type { GivenSettings } from './broker/embedded-settings.ts'
export type { GivenTopic, TopicSpec } from './broker/given-topics.ts'
export { SettingsError } from './config/settings.ts'
export { Engine, type EngineEvents, type EngineOptions, type TopicOptions } from './engine/engine.ts'
export {
  AppendRefusedError,
  DirectoryInUseError,
  DiskFullError,
  EngineClosedError,
  EngineError,
  InvalidTopicError,
  LogDirectoryError,
  LogReadError,
  NotDurableError,
  OffsetOutOfRangeError,
  RecordTooLargeError,
  TopicNotFoundError,
} from './engine/errors.ts'
export type { LogBatch } from './engine/log-batch.ts'
export type { LogHeader, LogRecord, RecordHeader, RecordInput } from './engine/records.ts'
export type { Durability, PartitionEnds, ReadFrom, ReadOptions, TailOptions, TopicLog } from './engine/topic-log.ts'
export { Cluster, type ClusterOptions, type Coordinated } from './testing/cluster.ts'
export type { FailingApi, Fault, FaultOptions } from './testing/fault.ts'
