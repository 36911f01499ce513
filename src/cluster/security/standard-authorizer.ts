// Judges by the ACLs in the metadata, as Apache Kafka's StandardAuthorizer does (KIP-801): a super user may do
// everything, any deny wins over every allow, and without an allow the answer is no.
//
// Each thread has one. It caches its verdicts by principal, host and resource, and drops them all when an ACL changes.
import type { AuthorizerSettings } from '../../base/config/security/security-settings.ts'
import {
  type Acl,
  ALL_OPERATIONS,
  EVERY_USER,
  Operation,
  PatternType,
  Permission,
  type ResourceType,
} from '../../base/model/acl.ts'
import { type Caller, ENGINE_PRINCIPAL } from '../../base/model/caller.ts'
import {
  hasKnownOperation,
  hasKnownPattern,
  isDeny,
  matchesEveryName,
  matchesHost,
  matchesType,
} from '../metadata/acl-meaning.ts'
import type { AclsImage } from '../metadata/acls.ts'
import type { Authorizer } from './authorizer.ts'

/** Clients choose the names, so the cache is bounded. No topic has a longer name. */
const CACHED_MAX = 1 << 16
const CACHED_NAME_CHARACTERS_MAX = 255
const EVERY_OPERATION = -1
const IMPLY_DESCRIBE = bitsOf(Operation.Read, Operation.Write, Operation.Delete, Operation.Alter)

/**
 * The verdicts of one caller on one resource, with a bit for each operation. The audit log keeps its own bits here too.
 */
export class Verdicts {
  readonly allowed: number
  logged = 0
  loggedUntilMs = 0

  constructor(allowed: number) {
    this.allowed = allowed
  }
}

/** By resource type, and then by name. */
type CallerVerdicts = Map<string, Verdicts>[]

export class StandardAuthorizer implements Authorizer {
  readonly #superUsers: ReadonlySet<string>
  readonly #allowsIfNoAcl: boolean
  readonly #acls: () => AclsImage | null
  /** By principal, and then by host. */
  readonly #cache = new Map<string, Map<string, CallerVerdicts>>()
  #cachedCount = 0
  #cachedVersion = -1

  /** `acls` returns null until the node's metadata is current. Only super users are served until then. */
  constructor({ superUsers, allowsIfNoAcl }: AuthorizerSettings, acls: () => AclsImage | null) {
    this.#superUsers = new Set([...superUsers, ENGINE_PRINCIPAL])
    this.#allowsIfNoAcl = allowsIfNoAcl
    this.#acls = acls
  }

  get isReady(): boolean {
    return this.#acls() !== null
  }

  allows(caller: Caller, operation: Operation, type: ResourceType, name: string): boolean {
    return (this.verdictsOf(caller, type, name).allowed & (1 << operation)) !== 0
  }

  allowsSome(caller: Caller, operation: Operation, type: ResourceType): boolean {
    // No ACL can name the empty resource, so this finds super users, wildcards and resources without ACLs.
    if (this.allows(caller, operation, type, '')) return true
    const relevant = [...(this.#acls()?.all() ?? [])].filter(
      (acl) => matchesType(acl, type) && isAbout(acl, caller) && (coveredBy(acl) & (1 << operation)) !== 0,
    )
    const denies = relevant.filter(isDeny)
    return relevant.some((acl) => acl.permissionType === Permission.Allow && !denies.some((deny) => hides(deny, acl)))
  }

  /** Returns the ACL that denies the operation, if any does. */
  denyOf(caller: Caller, operation: Operation, type: ResourceType, name: string): Acl | undefined {
    return [...(this.#acls()?.applyingTo(type, name) ?? [])].find(
      (acl) => isDeny(acl) && isAbout(acl, caller) && (coveredBy(acl) & (1 << operation)) !== 0,
    )
  }

  verdictsOf(caller: Caller, type: ResourceType, name: string): Verdicts {
    const acls = this.#acls()
    const version = acls === null ? -1 : acls.version
    if (version !== this.#cachedVersion || this.#cachedCount >= CACHED_MAX) {
      this.#cache.clear()
      this.#cachedCount = 0
      this.#cachedVersion = version
    }
    return (
      this.#cache.get(caller.principal)?.get(caller.clientHost)?.[type]?.get(name) ??
      this.#judge(acls, caller, type, name)
    )
  }

  #judge(acls: AclsImage | null, caller: Caller, type: ResourceType, name: string): Verdicts {
    const { principal, clientHost } = caller
    const isSuper = this.#superUsers.has(principal)
    const verdicts = new Verdicts(
      isSuper ? EVERY_OPERATION : acls === null ? 0 : this.#allowedBy(acls.applyingTo(type, name), caller),
    )
    if (name.length > CACHED_NAME_CHARACTERS_MAX) return verdicts
    const byHost = this.#cache.get(principal) ?? new Map<string, CallerVerdicts>()
    const byType = byHost.get(clientHost) ?? []
    byType[type] = (byType[type] ?? new Map()).set(name, verdicts)
    this.#cache.set(principal, byHost.set(clientHost, byType))
    this.#cachedCount++
    return verdicts
  }

  #allowedBy(acls: Iterable<Acl>, caller: Caller): number {
    let allowed = 0
    let denied = 0
    let hasAcl = false
    for (const acl of acls) {
      hasAcl = true
      if (!isAbout(acl, caller)) continue
      if (acl.permissionType === Permission.Allow) allowed |= coveredBy(acl)
      else denied |= coveredBy(acl)
    }
    if (!hasAcl) return this.#allowsIfNoAcl ? EVERY_OPERATION : 0
    if ((allowed & IMPLY_DESCRIBE) !== 0) allowed |= bitsOf(Operation.Describe)
    if ((allowed & bitsOf(Operation.AlterConfigs)) !== 0) allowed |= bitsOf(Operation.DescribeConfigs)
    return allowed & ~denied
  }
}

function isAbout(acl: Acl, { principal, clientHost }: Caller): boolean {
  return (acl.principal === principal || acl.principal === EVERY_USER) && matchesHost(acl, clientHost.slice(1))
}

function coveredBy(acl: Acl): number {
  if (!isDeny(acl) && !(hasKnownOperation(acl) && hasKnownPattern(acl))) return 0
  return acl.operation === ALL_OPERATIONS || !hasKnownOperation(acl) ? EVERY_OPERATION : bitsOf(acl.operation)
}

/** Whether the deny applies to every resource that the allow does. */
function hides(deny: Acl, allow: Acl): boolean {
  if (matchesEveryName(deny) || matchesEveryName(allow)) return matchesEveryName(deny)
  if (deny.patternType === PatternType.Prefixed) return allow.resourceName.startsWith(deny.resourceName)
  return allow.patternType === PatternType.Literal && allow.resourceName === deny.resourceName
}

function bitsOf(...operations: number[]): number {
  return operations.reduce((bits, operation) => bits | (1 << operation), 0)
}
