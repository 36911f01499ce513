// Defines the argument of a route's handler, and the form in which it returns a version.
import type { RegistryStart } from '../contract.ts'
import type { Version } from '../state/records.ts'
import type { State } from '../state/state.ts'
import type { Subjects } from '../state/subjects.ts'
import type { Store } from '../store.ts'
import type { Rights } from './access.ts'
import type { Request } from './request.ts'

export interface Call {
  readonly request: Request
  readonly rights: Rights
  readonly store: Store
  readonly state: State
  readonly subjects: Subjects
  readonly node: Pick<RegistryStart, 'clusterId' | 'release'>
}

export function entityOf({ request, subjects }: Call, stored: Version) {
  const { subject, version, id, guid, schemaType, references, metadata, ruleSet, deleted } = stored
  const schema = subjects.textOf(stored, request.query.get('format'))
  return {
    subject,
    version,
    id,
    guid,
    schemaType,
    ...(references.length > 0 && { references }),
    metadata,
    ruleSet,
    schema,
    deleted,
  }
}
