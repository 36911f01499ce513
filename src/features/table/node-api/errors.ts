// The errors that tables add to those of the Node API.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { hasCode } from '../../../client/client.ts'
import { EngineError, inDoubt } from '../../../client/log/errors.ts'
import type { TableKey, TableRow } from './shapes.ts'

/** A put or a delete was not stored, because the key's last offset is not the one that it expects. */
export class KeyConflictError<State = unknown> extends EngineError {
  override name = 'KeyConflictError'
  override readonly code = 'ERR_KEY_CONFLICT'
  /** The key. */
  readonly key: TableKey
  /** The row that the key has instead, or undefined if it has none. */
  readonly row: TableRow<State> | undefined

  /** @internal */
  constructor(message: string, key: TableKey, row: TableRow<State> | undefined) {
    super(message)
    this.key = key
    this.row = row
  }
}

/**
 * A table cannot keep its promise: it is stale, it takes no put, `reduce` has failed, or it could not catch up. The
 * message says why.
 */
export class TableError extends EngineError {
  override name = 'TableError'
  override readonly code = 'ERR_TABLE'
}

/**
 * @internal A broker's refusal names no right. It even blames the cluster if the user may write to no topic at all.
 */
export function withRights(topic: string, error: Error): Error {
  const { TopicAuthorizationFailed, ClusterAuthorizationFailed } = ErrorCode
  if (![error, error.cause].some((each) => hasCode(each, TopicAuthorizationFailed, ClusterAuthorizationFailed)))
    return error
  const rights = 'Read and DescribeConfigs on the topic, Write to put, and Create if it is missing'
  const explained = new TableError(`${topic}: a right is lacking. A table needs ${rights}`, { cause: error })
  return (error as EngineError).mayBeWritten ? inDoubt(explained) : explained
}
