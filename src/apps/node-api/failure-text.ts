// Words for whatever a program's handler has thrown, which need not be an Error.
import { inspect } from 'node:util'
import { FAILURE_CHARACTERS_MAX } from '../../base/model/open-records.ts'

/** @internal Returns the message, as a dead letter and the console show it. */
export function failureOf(error: unknown): string {
  const { message, errors } = Object(error)
  // Node reports a refused connection to a name with several addresses as an AggregateError without a message.
  const text = message || (Array.isArray(errors) && errors[0]?.message)
  return (typeof text === 'string' && text !== '' ? text : textOf(error)).slice(0, FAILURE_CHARACTERS_MAX)
}

/** @internal Returns the stack, for a notice. */
export function stackOf(error: unknown): string {
  const stack = (error as Error | null)?.stack
  return typeof stack === 'string' ? stack : textOf(error)
}

function textOf(error: unknown): string {
  return typeof error === 'string' && error !== '' ? error : inspect(error, { breakLength: Number.POSITIVE_INFINITY })
}
