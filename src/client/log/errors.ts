// Defines the errors of the Node API. All extend `EngineError`. `name` and `code` tell them apart, also across two
// copies of this package.
import { ErrorCode } from '../../base/model/error-codes.ts'

/** The base class of the errors of the engine, and of a connected log. */
export class EngineError extends Error {
  /** The name of the error's class. */
  override name = 'EngineError'
  /** The kind of error, in capitals, as in Node's errors. */
  readonly code: string = 'ERR_ENGINE'
  /** Whether records of the failed call may be in the log. If not, repeating the call makes no duplicate. */
  readonly mayBeWritten: boolean = false
  /** An error of `flush` or `close` says how many records were taken, and not acknowledged. */
  declare readonly unstoredCount?: number
}

/** The engine or the connected log was closed, or is being closed. */
export class EngineClosedError extends EngineError {
  override name = 'EngineClosedError'
  override readonly code = 'ERR_ENGINE_CLOSED'

  constructor(message = 'the engine is closed') {
    super(message)
  }
}

/**
 * The directory can't be opened, or it failed while it was open, for example in a write or an fsync. In that case the
 * `error` event carries this error, and every later call rejects with it. Close the engine, and open it again.
 */
export class LogDirectoryError extends EngineError {
  override name = 'LogDirectoryError'
  override readonly code = 'ERR_LOG_DIRECTORY'
  override readonly mayBeWritten = true
}

/** Another engine or broker, of this process or another, has the directory open. */
export class DirectoryInUseError extends LogDirectoryError {
  override name = 'DirectoryInUseError'
}

/** The topic or the partition does not exist, or was deleted. */
export class TopicNotFoundError extends EngineError {
  override name = 'TopicNotFoundError'
  override readonly code = 'ERR_TOPIC_NOT_FOUND'
}

/** The topic's name, partition count or a config is invalid. Or the topic exists, and does not match the options. */
export class InvalidTopicError extends EngineError {
  override name = 'InvalidTopicError'
  override readonly code = 'ERR_INVALID_TOPIC'
}

/** The offset to read from is not in the log: its records were deleted, or it lies beyond the end. */
export class OffsetOutOfRangeError extends EngineError {
  override name = 'OffsetOutOfRangeError'
  override readonly code = 'ERR_OFFSET_OUT_OF_RANGE'
}

/** A single record is longer than the topic's `max.message.bytes`. */
export class RecordTooLargeError extends EngineError {
  override name = 'RecordTooLargeError'
  override readonly code = 'ERR_RECORD_TOO_LARGE'
}

/** The log rejected records: for a missing key in a compacted topic, for a timestamp, or for an ACL. */
export class AppendRefusedError extends EngineError {
  override name = 'AppendRefusedError'
  override readonly code = 'ERR_APPEND_REFUSED'
}

/** `appendDurable` was called on a topic whose durability is `os`, whose appends do not wait for an fsync. */
export class NotDurableError extends EngineError {
  override name = 'NotDurableError'
  override readonly code = 'ERR_NOT_DURABLE'
}

/** The disk is full, apart from the reserve for acknowledged records. Retry when there is room. */
export class DiskFullError extends EngineError {
  override name = 'DiskFullError'
  override readonly code = 'ERR_DISK_FULL'
}

/** Stored records could not be read: a read failed, a checksum is wrong, or they can't be decompressed. */
export class LogReadError extends EngineError {
  override name = 'LogReadError'
  override readonly code = 'ERR_LOG_READ'
}

/** The partition does not end at `expectedOffset`. */
export class OffsetConflictError extends EngineError {
  override name = 'OffsetConflictError'
  override readonly code = 'ERR_OFFSET_CONFLICT'
  /** Where the partition ended instead. */
  readonly endOffset: number

  /** @internal */
  constructor(partition: string, expectedOffset: number, endOffset: number) {
    super(`${partition} ends at offset ${endOffset}, not at ${expectedOffset}`)
    this.endOffset = endOffset
  }
}

/** The memory for unacknowledged records is used up. Await `ready()`, and send again. */
export class BufferFullError extends EngineError {
  override name = 'BufferFullError'
  override readonly code = 'ERR_BUFFER_FULL'
}

/** A partition has acknowledged nothing for `sendTimeoutMs`. */
export class SendTimeoutError extends EngineError {
  override name = 'SendTimeoutError'
  override readonly code = 'ERR_SEND_TIMEOUT'
}

/** The broker lacks a feature that the call needs. */
export class UnsupportedError extends EngineError {
  override name = 'UnsupportedError'
  override readonly code = 'ERR_UNSUPPORTED'
}

/** A handler has run for longer than `handlerTimeoutMs`. */
export class HandlerTimeoutError extends EngineError {
  override name = 'HandlerTimeoutError'
  override readonly code = 'ERR_HANDLER_TIMEOUT'
}

/** A transaction has failed. It may have been committed only if `mayBeWritten` is true. */
export class TransactionError extends EngineError {
  override name = 'TransactionError'
  override readonly code = 'ERR_TRANSACTION'
}

/** Another producer has taken the transactional id, or the coordinator has timed a transaction out. */
export class FencedError extends EngineError {
  override name = 'FencedError'
  override readonly code = 'ERR_FENCED'
}

/** A value does not match its schema, or the registry does not give the schema. */
export class SchemaError extends EngineError {
  override name = 'SchemaError'
  override readonly code = 'ERR_SCHEMA'
}

/**
 * Something else than the record has failed, such as the registry or a database. A handler or a `json` function may
 * throw it too. The record then waits, and uses no attempt.
 */
export class DependencyError extends EngineError {
  override name = 'DependencyError'
  override readonly code = 'ERR_DEPENDENCY'

  /** @internal A program may have its class from another copy of this package. */
  static isOne(error: unknown): boolean {
    return error instanceof DependencyError || (error as EngineError | null)?.code === 'ERR_DEPENDENCY'
  }
}

/** @internal The registry fails, or denies the schema. That says nothing about the value. */
export class RegistryUnavailableError extends SchemaError {}

/** @internal Another attempt would fail too. */
export class UndecodableError extends SchemaError {
  /** A parser's message may quote the value. A database takes no NUL in a text, and a terminal obeys an escape. */
  constructor(message: string, options?: ConstructorParameters<typeof SchemaError>[1]) {
    super(message.replace(/[^\P{Cc}\n]/gu, '\ufffd'), options)
  }
}

/** @internal Returns the error with `mayBeWritten`. It makes a copy, because other records may share the error. */
export function inDoubt(error: EngineError): EngineError {
  return error.mayBeWritten ? error : copyOf(error, error.message, { mayBeWritten: true })
}

/** @internal */
export function withUnstored(error: EngineError, unstoredCount: number): EngineError {
  return copyOf(error, `${error.message} (${unstoredInWords(unstoredCount)})`, { unstoredCount })
}

/** @internal */
export function unstoredInWords(count: number): string {
  return `${count} ${count === 1 ? 'record was' : 'records were'} not acknowledged`
}

function copyOf(error: EngineError, message: string, fields: Partial<EngineError>): EngineError {
  const copy = Reflect.construct(Error, [message, { cause: error.cause }], error.constructor)
  const stack = error.stack?.replace(error.message, () => message)
  return Object.assign(copy, error, fields, { stack })
}

const NAMES = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]))

/** Converts the error code of an append. */
export function appendError(code: number, partition: string): EngineError {
  switch (code) {
    case ErrorCode.UnknownTopicOrPartition:
    case ErrorCode.NotLeaderOrFollower:
      return new TopicNotFoundError(`${partition} no longer exists`)
    case ErrorCode.MessageTooLarge:
      return new RecordTooLargeError(`${partition} takes no batch of this length`)
    case ErrorCode.InvalidTimestamp:
      return new AppendRefusedError(`${partition} takes no record with such a timestamp`)
    case ErrorCode.KafkaStorageError:
      // A batch that the log has taken before its write met the full disk is stored once there is space.
      return inDoubt(new DiskFullError(`${partition} takes no records: the disk is full`))
    case ErrorCode.InvalidRecord:
      return new AppendRefusedError(`${partition} is compacted and takes no record without a key`, { cause: { code } })
  }
  return new AppendRefusedError(`${partition} rejected an append: ${NAMES.get(code) ?? code}`)
}

/** Converts the error code of a read. */
export function readError(code: number, partition: string, offset: number): EngineError {
  switch (code) {
    case ErrorCode.OffsetOutOfRange:
      return new OffsetOutOfRangeError(`${partition} has no offset ${offset}`)
    case ErrorCode.UnknownTopicOrPartition:
    case ErrorCode.NotLeaderOrFollower:
      return new TopicNotFoundError(`${partition} no longer exists`)
  }
  return new LogReadError(`${partition} could not be read at ${offset}: ${NAMES.get(code) ?? code}`)
}
