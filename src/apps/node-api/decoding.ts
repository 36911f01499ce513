// Decodes a value for its handler, and tells whose fault a failure is. Only the record's own may give it up at once.

import { isPromise } from 'node:util/types'
import { within } from '../../base/lib/within.ts'
import { DependencyError, RegistryUnavailableError, SchemaError } from '../../client/log/errors.ts'
import { causesOf, failureOf } from './failure-text.ts'
import type { Schemas } from './schemas.ts'
import type { Decode } from './values.ts'

/** A name that is not found is not among these, because it may be the record's. */
const NETWORK_CODES: ReadonlySet<unknown> = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'EPIPE',
  'ETIMEDOUT',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'EAI_AGAIN',
  // MySQL's drivers have these codes.
  'PROTOCOL_CONNECTION_LOST',
  'ER_SERVER_SHUTDOWN',
  'ER_CON_COUNT_ERROR',
])
/** These SQLSTATEs are a failed connection, and PostgreSQL's shutdown, crash, start and limit of connections. */
const OUTAGE_STATES = /^(08\w{3}|57P0[123]|53300)$/
/** The packages pg and ioredis give a lost connection no code. */
const OUTAGE_MESSAGES = /^Connection (terminated|is closed)/

/** @internal */
export function decodingBySchema(schemas: Schemas): Decode {
  const rethrow = (error: unknown) => {
    if (error instanceof RegistryUnavailableError) throw outageOf('the schema registry', error)
    // The process forbids generated code, which is not the record's fault.
    throw (error as Error).name === 'EvalError' ? outageOf('compiling the schema', error) : error
  }
  return (topic, record) => schemas.decode(topic, record, rethrow)
}

/**
 * @internal An async `json` function asks something else, so its rejection need not be a verdict. One that cannot be
 * told is the function's own error, which uses an attempt as a handler's does.
 */
export function decodingJson(decodeJson: Decode, limitMs: number): Decode {
  const limit = {
    onOverdue: () => Promise.reject(new DependencyError(`the json function has run for over ${limitMs} ms`)),
  }
  return (topic, record) => {
    try {
      const value = decodeJson(topic, record)
      return isPromise(value) ? within(limitMs, value.catch(rethrowRejection), limit) : value
    } catch (error) {
      throw outageBehind(error as Error) ?? error
    }
  }
}

function rethrowRejection(error: Error): never {
  throw outageBehind(error) ?? (isVerdict(error.cause) ? error : error.cause)
}

/** The error's cause is what the function has thrown. */
function outageBehind({ cause }: Error): unknown {
  if (DependencyError.isOne(cause)) return cause
  return causesOf(cause).some(isFailedConnection) ? outageOf('the json function', cause) : null
}

function isFailedConnection(error: unknown): boolean {
  const { code, syscall, message } = Object(error)
  return NETWORK_CODES.has(code) || syscall === 'connect' || OUTAGE_STATES.test(code) || OUTAGE_MESSAGES.test(message)
}

/** zod, valibot and Standard Schema list `issues`. joi and yup name their error, and ajv marks it. */
function isVerdict(error: unknown): boolean {
  const { issues, name, validation } = Object(error)
  return error instanceof SchemaError || Array.isArray(issues) || name === 'ValidationError' || validation === true
}

function outageOf(subject: string, cause: unknown): DependencyError {
  return new DependencyError(`${subject} has failed: ${failureOf(cause)}`, { cause })
}
