// Lists the contexts, subjects, versions and schemas that the caller may see.
import { ANY_CONTEXT, contextOf, nameOfContext, withoutContext } from '../state/contexts.ts'
import { Code, refuse } from '../state/errors.ts'
import { versionsOf } from '../state/lookups.ts'
import type { Version } from '../state/records.ts'
import { live } from '../state/state.ts'
import { type Call, entityOf } from './call.ts'

const LISTED_CHARACTERS_MAX = 64 << 20

/** A context is shown with any of its subjects. An empty one needs the right on all topics. */
export async function listContexts({ request, rights, state }: Call): Promise<string[]> {
  const all = [...state.contexts, ...state.bySubject.keys()].filter((subject) => contextOf(subject) !== '')
  const visible = await rights.visible(all.map((subject) => ({ subject })))
  const names = Array.from(new Set(['', ...visible.map(({ subject }) => contextOf(subject))]), nameOfContext)
  return request.page(names.filter((name) => name.startsWith(request.query.get('contextPrefix') ?? '')).sort())
}

export async function listSubjects({ request, rights, state }: Call, usualPrefix: string): Promise<string[]> {
  const prefix = request.subjectIn('subjectPrefix', usualPrefix)
  const hasPrefix = (subject: string) =>
    prefix.startsWith(ANY_CONTEXT)
      ? withoutContext(subject).startsWith(prefix.slice(ANY_CONTEXT.length))
      : subject.startsWith(prefix) && contextOf(subject) === contextOf(prefix)
  const withDeleted = request.flag('deleted')
  const onlyDeleted = request.flag('deletedOnly')
  const names = state.bySubject.keys().filter((subject) => {
    const isDeleted = state.bySubject.of(subject).every(({ deleted }) => deleted)
    return hasPrefix(subject) && (onlyDeleted ? isDeleted : withDeleted || !isDeleted)
  })
  return (await rights.visible(names.sort().map((subject) => ({ subject })))).map(({ subject }) => subject)
}

export function listVersions({ request, state }: Call, subject: string): number[] {
  const onlyDeleted = request.flag('deletedOnly')
  const sign = request.flag('deletedAsNegative') ? -1 : 1
  const versions = versionsOf(state, subject, onlyDeleted || request.flag('deleted'))
  return request.page(
    versions.flatMap(({ version, deleted }) => (deleted ? sign * version : onlyDeleted ? [] : version)),
  )
}

export async function listSchemas(call: Call) {
  const { request, state } = call
  const withDeleted = request.flag('deleted')
  const from = request.flag('latestOnly') ? -1 : 0
  const all = (await listSubjects(call, '')).flatMap((each) => live(state.bySubject.of(each), withDeleted).slice(from))
  const ruleType = request.query.get('ruleType')
  const hasRule = ({ ruleSet = {} }: Version) =>
    Object.values(ruleSet)
      .flat()
      .some((rule) => rule?.type === ruleType)
  const page = request.page(ruleType ? all.filter(hasRule) : all)
  if (request.flag('brief'))
    return page.map(({ subject, version, id, schemaType, deleted }) => ({ subject, version, id, schemaType, deleted }))
  if (page.reduce((sum, { schema }) => sum + schema.length, 0) > LISTED_CHARACTERS_MAX)
    refuse(Code.Unsupported, `The list exceeds ${LISTED_CHARACTERS_MAX >> 20} MiB: use offset and limit.`)
  // A list has the stored texts, because printing each anew would have no limit.
  request.query.delete('format')
  return page.map((version) => entityOf(call, version))
}
