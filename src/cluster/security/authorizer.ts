// Decides whether a caller may perform an operation on a resource. Pure.
//
// Each thread has its own authorizer. Produce and Fetch call it once for each topic, so it must not allocate.
import type { Operation, ResourceType } from '../../base/model/acl.ts'
import type { Caller } from '../../base/model/caller.ts'

export interface Authorizer {
  /** The resource need not exist. */
  allows(caller: Caller, operation: Operation, type: ResourceType, name: string): boolean
  /** Whether there may be any resource of this type for which `allows` is true. */
  allowsSome(caller: Caller, operation: Operation, type: ResourceType): boolean
  /** If `allows` writes to the audit log, this one gives the same verdicts without doing so. */
  readonly silent?: Authorizer
}

export const allowAll: Authorizer = {
  allows: () => true,
  allowsSome: () => true,
}
