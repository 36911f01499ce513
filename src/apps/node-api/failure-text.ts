// Words for whatever a program's handler has thrown, which need not be an Error.
import { inspect } from 'node:util'
import { FAILURE_CHARACTERS_MAX } from '../../base/model/open-records.ts'

/** A chain of causes may be a circle. */
const CAUSES_MAX = 5

/** @internal Returns the error, and then its causes. */
export function causesOf(error: unknown): unknown[] {
  const chain = [error]
  while (chain.length <= CAUSES_MAX && Object(chain.at(-1)).cause !== undefined) chain.push(Object(chain.at(-1)).cause)
  return chain
}

/** @internal Returns the message with those of its causes, as a dead letter and the console show it. */
export function failureOf(error: unknown): string {
  const messages: string[] = []
  for (const message of causesOf(error).map(messageOf)) {
    if (!messages.some((earlier) => earlier.includes(message))) messages.push(message)
  }

  // Each message gets its share, so that a long one does not cut off its cause.
  const shareCharacters = Math.floor(FAILURE_CHARACTERS_MAX / messages.length) - 2
  const whole = messages.join(': ')
  if (whole.length <= FAILURE_CHARACTERS_MAX || messages.length === 1) return whole.slice(0, FAILURE_CHARACTERS_MAX)
  return messages.map((message) => message.slice(0, shareCharacters)).join(': ')
}

function messageOf(error: unknown): string {
  const { message, errors } = Object(error)
  // Node reports a refused connection to a name with several addresses as an AggregateError without a message.
  const text = message || (Array.isArray(errors) && errors[0]?.message)
  return typeof text === 'string' && text !== '' ? text : textOf(error)
}

/** @internal Returns the stack, for a notice. */
export function stackOf(error: unknown): string {
  const stack = (error as Error | null)?.stack
  if (typeof stack !== 'string') return textOf(error)
  const { cause } = error as Error
  return cause === undefined ? stack : `${stack}\ncaused by: ${failureOf(cause)}`
}

function textOf(error: unknown): string {
  return typeof error === 'string' && error !== '' ? error : inspect(error, { breakLength: Number.POSITIVE_INFINITY })
}
