// Tells the errors of a handler that say nothing about its record, and so use no attempt. Pure.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { isDenial } from '../admin/health/rights.ts'
import { RefusedError } from '../client.ts'
import { DependencyError, EngineError, RegistryUnavailableError } from '../log/errors.ts'

export function isOutage(error: unknown): boolean {
  return DependencyError.isOne(error) || error instanceof RegistryUnavailableError || lacksRight(error)
}

/**
 * A missing ACL for a transactional id or a group fails every record alike until an operator adds it. A record may name
 * its own target, so the denial of a topic is no outage: one such record would hold up its partition for ever.
 */
function lacksRight(error: unknown): boolean {
  if (error instanceof RefusedError) return isDenial(error.code) && error.code !== ErrorCode.TopicAuthorizationFailed
  return error instanceof EngineError && lacksRight(error.cause)
}
