// The standard authorizer as one API uses it: its verdicts go to the audit log.
//
// Every allowed change is logged. A denial, a read or a write that repeats is logged once a minute for each caller and
// resource.
import type { Clock } from '../../base/lib/env.ts'
import { formatAcl, nameIn, Operation, operationName, ResourceType } from '../../base/model/acl.ts'
import type { Caller } from '../../base/model/caller.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import { commandToAllow, commandToRemove } from './acl-commands.ts'
import { type AuditLog, shown } from './audit-log.ts'
import type { Authorizer } from './authorizer.ts'
import type { StandardAuthorizer, Verdicts } from './standard-authorizer.ts'

const REPEAT_MS = 60_000
const CHANGES =
  (1 << Operation.Create) |
  (1 << Operation.Delete) |
  (1 << Operation.Alter) |
  (1 << Operation.AlterConfigs) |
  (1 << Operation.CreateTokens)

export interface AuditedAuthorizerOptions {
  readonly authorizer: StandardAuthorizer
  readonly audit: AuditLog
  readonly counters: Counters
  readonly clock: Pick<Clock, 'nowMs'>
}

export class AuditedAuthorizer implements Authorizer {
  readonly silent: StandardAuthorizer
  readonly #options: AuditedAuthorizerOptions
  readonly #api: string
  /** The operations that are logged when they are allowed. */
  readonly #logged: number

  constructor(options: AuditedAuthorizerOptions, api: string, isTrial = false) {
    this.silent = options.authorizer
    this.#options = options
    this.#api = api
    this.#logged = options.audit.level === 'all' ? -1 : options.audit.logsChanges && !isTrial ? CHANGES : 0
  }

  allows(caller: Caller, operation: Operation, type: ResourceType, name: string): boolean {
    const verdicts = this.silent.verdictsOf(caller, type, name)
    const bit = 1 << operation
    if ((verdicts.allowed & bit) === 0) {
      this.#options.counters.add(COUNTER.deniedRequests, 1)
      if (this.#isNews(verdicts, bit)) this.#logDenial(caller, operation, type, name)
      return false
    }
    if ((this.#logged & bit) !== 0 && ((CHANGES & bit) !== 0 || this.#isNews(verdicts, bit))) {
      this.#options.audit.allowed(
        caller,
        this.#fieldsOf(operation, type, name),
        `allowed: ${sentence(caller, 'may', operation, type, name)}`,
      )
    }
    return true
  }

  allowsSome(caller: Caller, operation: Operation, type: ResourceType): boolean {
    return this.silent.allowsSome(caller, operation, type)
  }

  #isNews(verdicts: Verdicts, bit: number): boolean {
    const nowMs = this.#options.clock.nowMs()
    if (nowMs >= verdicts.loggedUntilMs) {
      verdicts.logged = 0
      verdicts.loggedUntilMs = nowMs + REPEAT_MS
    }
    const isNews = (verdicts.logged & bit) === 0
    verdicts.logged |= bit
    return isNews
  }

  #logDenial(caller: Caller, operation: Operation, type: ResourceType, name: string): void {
    const denied = `denied: ${sentence(caller, 'may not', operation, type, name)}`
    const fields = this.#fieldsOf(operation, type, name)
    if (!this.silent.isReady) {
      const why =
        'Until this node has the metadata it serves only super.users, so every node of the cluster must be among them'
      this.#options.audit.denied(caller, { ...fields, rule: 'not ready' }, `${denied}. ${why}`)
      return
    }
    const deny = this.silent.denyOf(caller, operation, type, name)
    const command = deny === undefined ? commandToAllow(caller.principal, operation, type, name) : commandToRemove(deny)
    let remedy = command === null ? '' : `. To ${deny === undefined ? 'allow it' : 'remove the deny'}: ${command}`
    // That right is asked for only if the user may write to no topic, and by itself it allows no record.
    if (operation === Operation.IdempotentWrite) remedy = ". To allow it, grant Write on the producer's topic"
    this.#options.audit.denied(
      caller,
      { ...fields, rule: deny === undefined ? 'no allow' : formatAcl(deny) },
      `${denied}${remedy}`,
    )
  }

  #fieldsOf(operation: Operation, type: ResourceType, name: string) {
    return {
      api: this.#api,
      operation: operationName(operation),
      resourceType: nameIn(ResourceType, type),
      resource: shown(name),
    }
  }
}

function sentence({ principal }: Caller, verb: string, operation: Operation, type: ResourceType, name: string): string {
  return `${shown(principal)} ${verb} ${operationName(operation)} ${nameIn(ResourceType, type)} ${shown(name)}`
}
