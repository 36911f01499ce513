// Finds the versions that hold the id or guid of a request, as far as the caller may see them.
//
// Thousands of subjects may share one schema, such as a key's "string". One subject that the caller may see is enough
// to read it, so that lookup stops at the first.
import { contextOf } from '../state/contexts.ts'
import { Code, refuse } from '../state/errors.ts'
import { contextOfId } from '../state/lookups.ts'
import type { Version } from '../state/records.ts'
import type { Call } from './call.ts'

/** Each question to the control thread covers this many times the subjects of the last, so few questions cover all. */
const SUBJECTS_FACTOR = 8

/** Resolves to all visible holders. There is at least one. */
export function holdersOf(call: Call): Promise<readonly Version[]> {
  return found(call, () => call.rights.visible([...holders(call)]))
}

/** Resolves to the visible holder that suits the request's subject best. */
export async function schemaOf(call: Call): Promise<Version> {
  const [best] = await found(call, () => firstVisible(call, byPreference(call)))
  return best!
}

/** Another node may have just registered the schema, so a fruitless search is repeated on all of `_schemas`. */
async function found(call: Call, search: () => Promise<readonly Version[]>): Promise<readonly Version[]> {
  const { request, store } = call
  const known = store.isLoaded ? await search() : []
  if (known.length > 0) return known

  await store.readToEnd()
  const name = request.part('id') ?? request.part('guid')
  if (holders(call).next().done) refuse(Code.NoSchema, `Schema ${name} not found`)
  const visible = await search()
  if (visible.length === 0) refuse(Code.Forbidden, `Schema ${name} needs Describe on the topic of one of its subjects.`)
  return visible
}

/** The lists are copied, because the state may change while the caller waits between two holders. */
function* holders({ request, state }: Call): Generator<Version> {
  const guid = request.part('guid')
  if (guid !== null) return yield* state.byGuid.of(guid.toLowerCase()).slice()
  const id = Number(request.part('id'))
  const context = contextOfId(state, id, request.subjectIn('subject'))
  for (const each of state.byId.of(id).slice()) if (contextOf(each.subject) === context) yield each
}

/** Yields the latest holder of the request's subject, then the holders in its context, and then the others. */
function* byPreference(call: Call): Generator<Version> {
  const preferred = call.request.subjectIn('subject')
  const own = ownHolder(call, preferred)
  if (own !== undefined) yield own

  // A guid covers the names of references, which each context resolves by itself.
  const context = contextOf(preferred)
  for (const each of holders(call)) if (contextOf(each.subject) === context) yield each
  for (const each of holders(call)) if (contextOf(each.subject) !== context) yield each
}

function ownHolder({ request, state }: Call, subject: string): Version | undefined {
  const guid = request.part('guid')
  if (guid !== null) return state.byGuid.of(guid.toLowerCase()).findLast((each) => each.subject === subject)
  const id = Number(request.part('id'))
  // An alias may lead to another context, in which the id stands for another schema.
  if (contextOfId(state, id, subject) !== contextOf(subject)) return undefined
  return state.bySubject.of(subject).findLast((each) => each.id === id)
}

/** Resolves to a list that begins with the first visible candidate, or is empty. */
async function firstVisible({ rights }: Call, candidates: Iterable<Version>): Promise<readonly Version[]> {
  let asked: Version[] = []
  let count = 1
  for (const candidate of candidates) {
    if (asked.push(candidate) < count) continue
    const visible = await rights.visible(asked)
    if (visible.length > 0) return visible
    asked = []
    count *= SUBJECTS_FACTOR
  }
  return rights.visible(asked)
}
