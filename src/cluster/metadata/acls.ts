// The cluster's ACLs, indexed by the resources that they apply to. Pure; a part of the image.
//
// Invariant: an ACL is known by its id, so removing one never touches another that says the same or the opposite.
import { type Acl, PatternType, WILDCARD } from '../../base/model/acl.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { AccessControlEntryRecord } from '../../base/wire/generated/metadata-records.ts'
import { hasKnownPattern, hasKnownType, matchesName, matchesType, warningOf } from './acl-meaning.ts'

export class AclsImage {
  /** It rises with every change, so that a cache of verdicts can tell when it is stale. */
  version = 0
  /** The ACLs that do not do what they say, each with the reason. */
  readonly warnings = new Map<Acl, string>()
  /** No lookup finds these, since their resource type or pattern type is unknown. */
  private readonly unplaced = new Set<Acl>()
  private readonly ids = new Map<Uuid, AccessControlEntryRecord>()
  private readonly byPattern = new Map<string, Set<AccessControlEntryRecord>>()
  /** The number of prefixed ACLs with each length of prefix. */
  private readonly prefixLengths = new Map<number, number>()

  get count(): number {
    return this.ids.size
  }

  all(): Iterable<AccessControlEntryRecord> {
    return this.ids.values()
  }

  byId(id: Uuid): AccessControlEntryRecord | undefined {
    return this.ids.get(id)
  }

  /** Returns the ACLs with exactly this resource pattern. */
  withPattern(resourceType: number, patternType: number, name: string): Iterable<Acl> {
    return this.byPattern.get(patternKey(resourceType, patternType, name)) ?? []
  }

  /** Yields the ACLs of anybody that apply to the resource. */
  *applyingTo(resourceType: number, name: string): Generator<Acl> {
    yield* this.withPattern(resourceType, PatternType.Literal, name)
    if (name !== WILDCARD) yield* this.withPattern(resourceType, PatternType.Literal, WILDCARD)
    for (const acl of this.unplaced) if (matchesType(acl, resourceType) && matchesName(acl, name)) yield acl
    for (const length of this.prefixLengths.keys()) {
      if (length <= name.length) yield* this.withPattern(resourceType, PatternType.Prefixed, name.slice(0, length))
    }
  }

  add(acl: AccessControlEntryRecord): void {
    this.remove(acl.id)
    const key = patternKey(acl.resourceType, acl.patternType, acl.resourceName)
    this.ids.set(acl.id, acl)
    this.byPattern.set(key, (this.byPattern.get(key) ?? new Set<AccessControlEntryRecord>()).add(acl))
    const warning = warningOf(acl)
    if (warning !== null) this.warnings.set(acl, warning)
    if (!hasKnownType(acl) || !hasKnownPattern(acl)) this.unplaced.add(acl)
    this.onChanged(acl, 1)
  }

  remove(id: Uuid): void {
    const acl = this.ids.get(id)
    if (acl === undefined) return
    const key = patternKey(acl.resourceType, acl.patternType, acl.resourceName)
    const others = this.byPattern.get(key)!
    this.ids.delete(id)
    this.warnings.delete(acl)
    this.unplaced.delete(acl)
    others.delete(acl)
    if (others.size === 0) this.byPattern.delete(key)
    this.onChanged(acl, -1)
  }

  private onChanged({ patternType, resourceName: { length } }: Acl, change: number): void {
    this.version++
    if (patternType !== PatternType.Prefixed) return
    const count = (this.prefixLengths.get(length) ?? 0) + change
    if (count === 0) this.prefixLengths.delete(length)
    else this.prefixLengths.set(length, count)
  }
}

function patternKey(resourceType: number, patternType: number, name: string): string {
  return `${resourceType} ${patternType} ${name}`
}
