// Tells the errors of a handler that say nothing about its record, and so use no attempt. Pure.
import { isDenial } from '../admin/health/rights.ts'
import { RefusedError } from '../client.ts'
import { DependencyError, EngineError, RegistryUnavailableError } from '../log/errors.ts'

export function isOutage(error: unknown): boolean {
  return DependencyError.isOne(error) || error instanceof RegistryUnavailableError || lacksRight(error)
}

/**
 * A missing ACL usually fails every record alike until an operator adds it. Only this client's own errors are followed
 * to their causes. So a handler whose records choose the topic can wrap the denial in an error, which uses an attempt.
 */
function lacksRight(error: unknown): boolean {
  if (error instanceof RefusedError) return isDenial(error.code)
  return error instanceof EngineError && lacksRight(error.cause)
}
