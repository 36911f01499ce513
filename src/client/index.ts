// The exports of `millrace/client`.
export * as apis from './apis.ts'
export { Client, type ClientOptions, RefusedError } from './client.ts'
export { type Address, AuthenticationError, ConnectionError } from './connection.ts'
export { type FetchedRecord, fetchRecords, produceRecords, type RecordHeader, type RecordToProduce } from './records.ts'
export type { ClientTlsOptions, PasswordLogin, TokenLogin } from './security.ts'
