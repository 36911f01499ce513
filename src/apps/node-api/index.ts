/**
 * The client, which the package `millrace-client` has too. The calls and types that it shares with the engine are on
 * the page of `millrace`.
 *
 * @module millrace/client
 */

// Since version 6, TypeScript loads Node's types only where something asks for them.
/// <reference types="node" preserve="true" />

import '../../base/lib/require-node.ts'

export type { KeyHash } from '../../base/model/key-hashes.ts'
export * as apis from '../../client/apis.ts'
export { Client, type ClientOptions } from '../../client/client.ts'
export { type Address, AuthenticationError, ConnectionError } from '../../client/connection.ts'
export {
  type FetchedRecord,
  fetchRecords,
  produceRecords,
  type RecordHeader,
  type RecordToProduce,
} from '../../client/records.ts'
export type { ClientTlsOptions, PasswordLogin, TokenLogin } from '../../client/security.ts'
export type { Admin } from './admin/admin.ts'
export { type ConnectOptions, connect } from './connect.ts'
export type { BrokerFailure, ConnectionEvents, RemoteLog, RemoteTopicOptions } from './remote-log.ts'
export * from './shared-exports.ts'
