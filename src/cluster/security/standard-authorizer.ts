// Judges by the ACLs in the metadata, as Apache Kafka's StandardAuthorizer does (KIP-801): a super user may do
// everything, any deny wins over every allow, and without an allow the answer is no.
//
// Each thread has one. It caches its verdicts by principal, host and resource, and drops them all when an ACL changes.
// A verdict reads only the ACLs of its principal and of every user, so other users' ACLs cost it nothing.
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

/** Clients choose the names, so each generation of the cache is bounded. No topic has a longer name. */
const GENERATION_MAX = 1 << 15
const CACHED_NAME_CHARACTERS_MAX = 255
/** More ACLs of one pattern, as for a list of hosts, are summed up once for a caller and not for each resource. */
const FEW_ACLS = 16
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

/** The operations that some ACLs allow and deny to one caller. */
interface Rights {
  allowed: number
  denied: number
}

interface CallerCache {
  /** By resource type, and then by name. */
  readonly verdicts: Map<string, Verdicts>[]
  readonly rights: Map<ReadonlySet<Acl>, Rights>
}

class Generation {
  /** By principal, and then by host. */
  readonly #callers = new Map<string, Map<string, CallerCache>>()
  #count = 0

  get isFull(): boolean {
    return this.#count >= GENERATION_MAX
  }

  find({ principal, clientHost }: Caller, type: ResourceType, name: string): Verdicts | undefined {
    return this.#callers.get(principal)?.get(clientHost)?.verdicts[type]?.get(name)
  }

  keep(caller: Caller, type: ResourceType, name: string, verdicts: Verdicts): void {
    const byType = this.#cacheOf(caller).verdicts
    byType[type] = (byType[type] ?? new Map()).set(name, verdicts)
    this.#count++
  }

  rightsBy(acls: ReadonlySet<Acl>, caller: Caller): Rights {
    if (acls.size <= FEW_ACLS) return rightsBy(acls, caller)
    return this.#cacheOf(caller).rights.getOrInsertComputed(acls, () => {
      this.#count++
      return rightsBy(acls, caller)
    })
  }

  #cacheOf({ principal, clientHost }: Caller): CallerCache {
    const byHost = this.#callers.getOrInsertComputed(principal, () => new Map())
    return byHost.getOrInsertComputed(clientHost, () => ({ verdicts: [], rights: new Map() }))
  }
}

export class StandardAuthorizer implements Authorizer {
  readonly #superUsers: ReadonlySet<string>
  readonly #allowsIfNoAcl: boolean
  readonly #acls: () => AclsImage | null
  /** A full young generation replaces the old one. A verdict that is used moves to the young one, and so it stays. */
  #young = new Generation()
  #old = new Generation()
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
    const relevant = principalsOf(caller)
      .flatMap((principal) => [...(this.#acls()?.ofPrincipal(principal) ?? [])])
      .filter((acl) => matchesType(acl, type) && covers(acl, caller, operation))
    const denies = relevant.filter(isDeny)
    return relevant.some((acl) => acl.permissionType === Permission.Allow && !denies.some((deny) => hides(deny, acl)))
  }

  /** Returns the ACL that denies the operation, if any does. */
  denyOf(caller: Caller, operation: Operation, type: ResourceType, name: string): Acl | undefined {
    for (const acls of this.#applyingTo(caller, type, name)) {
      for (const acl of acls) if (isDeny(acl) && covers(acl, caller, operation)) return acl
    }
    return undefined
  }

  verdictsOf(caller: Caller, type: ResourceType, name: string): Verdicts {
    const version = this.#acls()?.version ?? -1
    if (version !== this.#cachedVersion) {
      this.#young = new Generation()
      this.#old = new Generation()
      this.#cachedVersion = version
    }
    return this.#young.find(caller, type, name) ?? this.#renew(caller, type, name)
  }

  #renew(caller: Caller, type: ResourceType, name: string): Verdicts {
    const verdicts = this.#old.find(caller, type, name) ?? new Verdicts(this.#allowedTo(caller, type, name))
    if (name.length <= CACHED_NAME_CHARACTERS_MAX) this.#young.keep(caller, type, name, verdicts)
    if (this.#young.isFull) {
      this.#old = this.#young
      this.#young = new Generation()
    }
    return verdicts
  }

  *#applyingTo(caller: Caller, type: ResourceType, name: string): Generator<ReadonlySet<Acl>> {
    for (const principal of principalsOf(caller)) yield* this.#acls()?.applyingTo(type, name, principal) ?? []
  }

  #allowedTo(caller: Caller, type: ResourceType, name: string): number {
    if (this.#superUsers.has(caller.principal)) return EVERY_OPERATION
    if (this.#allowsIfNoAcl && this.#acls()?.hasAnyOn(type, name) === false) return EVERY_OPERATION
    let allowed = 0
    let denied = 0
    for (const acls of this.#applyingTo(caller, type, name)) {
      const rights = this.#young.rightsBy(acls, caller)
      allowed |= rights.allowed
      denied |= rights.denied
    }
    if ((allowed & IMPLY_DESCRIBE) !== 0) allowed |= bitsOf(Operation.Describe)
    if ((allowed & bitsOf(Operation.AlterConfigs)) !== 0) allowed |= bitsOf(Operation.DescribeConfigs)
    return allowed & ~denied
  }
}

function principalsOf({ principal }: Caller): string[] {
  return [principal, EVERY_USER]
}

function isFrom(acl: Acl, { clientHost }: Caller): boolean {
  return matchesHost(acl, clientHost.slice(1))
}

/** The ACLs must be those of the caller's principals. */
function rightsBy(acls: Iterable<Acl>, caller: Caller): Rights {
  const rights = { allowed: 0, denied: 0 }
  for (const acl of acls) {
    if (!isFrom(acl, caller)) continue
    if (isDeny(acl)) rights.denied |= coveredBy(acl)
    else rights.allowed |= coveredBy(acl)
  }
  return rights
}

function covers(acl: Acl, caller: Caller, operation: Operation): boolean {
  return isFrom(acl, caller) && (coveredBy(acl) & (1 << operation)) !== 0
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
