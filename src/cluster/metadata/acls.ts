// The cluster's ACLs, indexed by their principals and resources. Pure; a part of the image.
//
// Invariant: an ACL is known by its id, so removing one never touches another that says the same or the opposite.

import { addTo, removeFrom } from '../../base/lib/sets-by-key.ts'
import { type Acl, type AclFilter, PatternType, WILDCARD } from '../../base/model/acl.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { AccessControlEntryRecord } from '../../base/wire/generated/metadata-records.ts'
import { hasKnownPattern, hasKnownType, matchesName, matchesType, warningOf } from './acl-meaning.ts'

type AclSet = Set<AccessControlEntryRecord>

export class AclsImage {
  /** It rises with every change, so that a cache of verdicts can tell when it is stale. */
  version = 0
  /** The ACLs that do not do what they say, each with the reason. */
  readonly warnings = new Map<Acl, string>()
  /** No lookup finds these, since their resource type or pattern type is unknown. */
  private readonly unplaced = new Set<Acl>()
  private readonly ids = new Map<Uuid, AccessControlEntryRecord>()
  /** By principal, and then by `patternKey`. */
  private readonly byPrincipal = new Map<string, Map<string, AclSet>>()
  /** The number of ACLs with each `patternKey`. */
  private readonly patternCounts = new Map<string, number>()
  /** The number of prefixed ACLs with each length of prefix. */
  private readonly prefixLengths = new Map<number, number>()
  /** By `namesKey`. It is null until it is needed, because only the thread that administers ACLs asks for it. */
  #byNames: Map<string, AclSet> | null = null

  get count(): number {
    return this.ids.size
  }

  all(): Iterable<AccessControlEntryRecord> {
    return this.ids.values()
  }

  byId(id: Uuid): AccessControlEntryRecord | undefined {
    return this.ids.get(id)
  }

  *ofPrincipal(principal: string): Generator<AccessControlEntryRecord> {
    for (const acls of this.byPrincipal.get(principal)?.values() ?? []) yield* acls
  }

  /** Few ACLs share these three names. */
  withNames(resourceName: string, principal: string, host: string): Iterable<AccessControlEntryRecord> {
    if (this.#byNames === null) {
      this.#byNames = new Map()
      for (const acl of this.all()) addTo(this.#byNames, namesKey(acl), acl)
    }
    return this.#byNames.get(namesKey({ resourceName, principal, host })) ?? []
  }

  /** Returns some ACLs, among which are all that the filter matches. */
  candidatesFor(filter: AclFilter): Iterable<AccessControlEntryRecord> {
    const { resourceNameFilter, principalFilter, hostFilter } = filter
    if (hasAllNames(filter)) return this.withNames(resourceNameFilter!, principalFilter!, hostFilter!)
    return principalFilter === null ? this.all() : this.ofPrincipal(principalFilter)
  }

  /**
   * Yields the ACLs of exactly this principal that apply to the resource, in a set for each pattern. While `version`
   * stays, the same set has the same ACLs.
   */
  *applyingTo(resourceType: number, name: string, principal: string): Generator<ReadonlySet<Acl>> {
    const byPattern = this.byPrincipal.get(principal)
    if (byPattern === undefined) return
    for (const key of this.patternKeysOf(resourceType, name)) {
      const acls = byPattern.get(key)
      if (acls !== undefined) yield acls
    }
    for (const acl of this.unplacedOn(resourceType, name)) if (acl.principal === principal) yield new Set([acl])
  }

  /** Returns whether an ACL of anybody applies to the resource. */
  hasAnyOn(resourceType: number, name: string): boolean {
    return (
      this.patternKeysOf(resourceType, name).some((key) => this.patternCounts.has(key)) ||
      this.unplacedOn(resourceType, name).length > 0
    )
  }

  add(acl: AccessControlEntryRecord): void {
    this.remove(acl.id)
    this.ids.set(acl.id, acl)
    const byPattern = this.byPrincipal.getOrInsertComputed(acl.principal, () => new Map())
    addTo(byPattern, patternKeyOf(acl), acl)
    if (this.#byNames !== null) addTo(this.#byNames, namesKey(acl), acl)
    const warning = warningOf(acl)
    if (warning !== null) this.warnings.set(acl, warning)
    if (!hasKnownType(acl) || !hasKnownPattern(acl)) this.unplaced.add(acl)
    this.onChanged(acl, 1)
  }

  remove(id: Uuid): void {
    const acl = this.ids.get(id)
    if (acl === undefined) return
    this.ids.delete(id)
    const byPattern = this.byPrincipal.get(acl.principal)!
    removeFrom(byPattern, patternKeyOf(acl), acl)
    if (byPattern.size === 0) this.byPrincipal.delete(acl.principal)
    if (this.#byNames !== null) removeFrom(this.#byNames, namesKey(acl), acl)
    this.warnings.delete(acl)
    this.unplaced.delete(acl)
    this.onChanged(acl, -1)
  }

  private patternKeysOf(resourceType: number, name: string): string[] {
    const keys = [patternKey(resourceType, PatternType.Literal, name)]
    if (name !== WILDCARD) keys.push(patternKey(resourceType, PatternType.Literal, WILDCARD))
    for (const length of this.prefixLengths.keys()) {
      if (length <= name.length) keys.push(patternKey(resourceType, PatternType.Prefixed, name.slice(0, length)))
    }
    return keys
  }

  private unplacedOn(resourceType: number, name: string): Acl[] {
    return [...this.unplaced].filter((acl) => matchesType(acl, resourceType) && matchesName(acl, name))
  }

  private onChanged(acl: Acl, change: number): void {
    this.version++
    count(this.patternCounts, patternKeyOf(acl), change)
    if (acl.patternType === PatternType.Prefixed) count(this.prefixLengths, acl.resourceName.length, change)
  }
}

/** Returns whether the filter names the resource, the principal and the host, so that it has few candidates. */
export function hasAllNames({
  patternTypeFilter,
  resourceNameFilter,
  principalFilter,
  hostFilter,
}: AclFilter): boolean {
  return patternTypeFilter !== PatternType.Match && ![resourceNameFilter, principalFilter, hostFilter].includes(null)
}

function patternKey(resourceType: number, patternType: number, name: string): string {
  return `${resourceType} ${patternType} ${name}`
}

function patternKeyOf({ resourceType, patternType, resourceName }: Acl): string {
  return patternKey(resourceType, patternType, resourceName)
}

function namesKey({ resourceName, principal, host }: Pick<Acl, 'resourceName' | 'principal' | 'host'>): string {
  return JSON.stringify([resourceName, principal, host])
}

function count<Key>(counts: Map<Key, number>, key: Key, change: number): void {
  const count = (counts.get(key) ?? 0) + change
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}
