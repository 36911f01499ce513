// Builds the console's HTTP responses, and gives each kind of failure its status. Pure.

import { SAFE_HEADERS } from '../../base/http/guards.ts'
import type { ConsoleResponse } from '../../base/http/operator-port.ts'
import { isDenial } from '../../client/admin/health/rights.ts'
import { RefusedError } from '../../client/client.ts'
import { ConnectionError } from '../../client/connection.ts'
import { BadRequest } from './query.ts'
import type { ErrorResponse } from './responses.ts'

const LINES_MAX = 10
/** A line of client/admin/errors.ts ends with the name of its error. */
const DENIED_LINE = /_AUTHORIZATION_FAILED\)?$/

/** Rethrows an error that is a bug. */
export function responseToError(error: unknown): ConsoleResponse {
  if (error instanceof BadRequest) return errorResponse(400, error.message)
  if (error instanceof RefusedError)
    return isDenial(error.code) ? denial(error.message) : errorResponse(409, error.message)
  if (error instanceof ConnectionError) return errorResponse(502, error.message)
  throw error
}

export function responseToLines(errors: readonly string[]): ConsoleResponse {
  const text = errors.slice(0, LINES_MAX).join('\n')
  return errors.every((line) => DENIED_LINE.test(line)) ? denial(text) : errorResponse(409, text)
}

function denial(error: string): ConsoleResponse {
  return json(403, { error, isDenied: true } satisfies ErrorResponse)
}

export function errorResponse(status: number, error: string): ConsoleResponse {
  return json(status, { error } satisfies ErrorResponse)
}

export function json(status: number, value: unknown): ConsoleResponse {
  return responseOf(status, 'application/json; charset=utf-8', JSON.stringify(value))
}

export function responseOf(status: number, type: string, body: string): ConsoleResponse {
  const headers = { ...SAFE_HEADERS, 'content-type': type, 'cache-control': 'no-store' }
  return { status, headers: status === 401 ? { ...headers, 'www-authenticate': 'Bearer' } : headers, body }
}
