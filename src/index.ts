/**
 * The engine, a broker inside a program, and a cluster for tests. The calls and types that they share with the client
 * are here too.
 *
 * @module millrace
 */

// Since version 6, TypeScript loads Node's types only where something asks for them.
/// <reference types="node" preserve="true" />

import './base/lib/require-node.ts'

export type { LostRecords } from './apps/engine/accept-loss.ts'
export { Engine, type EngineEvents } from './apps/engine/engine.ts'
export type { ForwardOptions } from './apps/engine/forward.ts'
export type { EngineOptions, TopicOptions } from './apps/engine/options.ts'
export type { Durability, TopicLog } from './apps/engine/topic-log.ts'
export * from './apps/node-api/shared-exports.ts'
export { Cluster, type ClusterOptions, type Coordinated } from './apps/testing/cluster.ts'
export type { FailingApi, Fault, FaultOptions } from './apps/testing/fault.ts'
export { SettingsError } from './base/config/settings.ts'
export { DirectoryInUseError, DiskFullError, LogDirectoryError, NotDurableError } from './client/log/errors.ts'
export type { HeaderInput as RecordHeader } from './client/log/records.ts'
export { Broker, type BrokerOptions } from './server/broker/embedded-broker.ts'
export type { GivenSettings } from './server/broker/embedded-settings.ts'
export type { GivenTopic, TopicSpec } from './server/broker/given-topics.ts'
