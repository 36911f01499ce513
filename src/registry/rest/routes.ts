// The routes of the REST API, and the right that each needs.
//
// A known id is served from memory. Every other response first reads `_schemas` to its end, so it has what any node has acknowledged.
import { Operation } from '../../model/acl.ts'
import { SCHEMA_TYPES } from '../format/schema.ts'
import {
  type Decision,
  deleteSubject,
  deleteVersion,
  modeOf,
  requireWritable,
  setConfig,
  setMode,
} from '../state/changes.ts'
import { Code, refuse } from '../state/errors.ts'
import { versionOf, versionsOf } from '../state/lookups.ts'
import { subjectKey, type Version } from '../state/records.ts'
import { live, type State } from '../state/state.ts'
import type { Offer, Subjects } from '../state/subjects.ts'
import type { Store } from '../store.ts'
import type { Rights } from './access.ts'
import type { Request } from './request.ts'

export interface Call {
  readonly request: Request
  readonly rights: Rights
  readonly store: Store
  readonly state: State
  readonly subjects: Subjects
}

/** A string is sent as it is, and any other result as JSON. */
type Handler = (call: Call) => unknown

const LISTED_CHARACTERS_MAX = 64 << 20
const { Describe, Write, Delete, AlterConfigs } = Operation

/** A part of a path with `?` is optional. */
export const ROUTES: Readonly<Record<string, Handler>> = {
  'GET ': () => ({}),
  'GET /contexts': () => ['.'],
  'GET /associations/resources/.+': () => [],
  'GET /schemas/types': () => SCHEMA_TYPES,
  'GET /schemas': reading(listSchemas),
  'GET /schemas/guids/:guid': async (call) => entityOf(call, await schemaOf(call)),
  'GET /schemas/ids/:id': async (call) => entityOf(call, await schemaOf(call)),
  'GET /schemas/ids/:id/schema': async (call) => entityOf(call, await schemaOf(call)).schema,
  'GET /schemas/ids/:id/subjects': reading(async (call) =>
    call.request.page([...new Set((await usesOf(call)).map(({ subject }) => subject))]),
  ),
  'GET /schemas/ids/:id/versions': reading(async (call) => call.request.page(await usesOf(call))),

  'GET /subjects': reading(async (call) => call.request.page(await listSubjects(call))),
  'POST /subjects/:subject': reading(async (call) =>
    entityOf(call, call.subjects.lookUp(await offerOf(call), call.request.flag('deleted'))),
  ),
  'DELETE /subjects/:subject': writing(Delete, ({ state, request }) =>
    deleteSubject(state, request.subject, request.flag('permanent')),
  ),
  'GET /subjects/:subject/metadata': reading(latestWithMetadata),
  'GET /subjects/:subject/versions': reading(listVersions),
  'POST /subjects/:subject/versions': register,
  'GET /subjects/:subject/versions/:version': reading((call) => entityOf(call, chosenVersion(call))),
  'GET /subjects/:subject/versions/:version/schema': reading((call) => entityOf(call, chosenVersion(call)).schema),
  'GET /subjects/:subject/versions/:version/referencedby': reading(async ({ state, request, rights }) => {
    const referrers = await rights.visible(
      live(state.referrersOf(versionOf(state, request.subject, request.version, true))),
    )
    return request.page([...new Set(referrers.map(({ id }) => id))].sort((a, b) => a - b))
  }),
  'DELETE /subjects/:subject/versions/:version': writing(Delete, ({ state, request }) =>
    deleteVersion(state, request.subject, request.version, request.flag('permanent')),
  ),
  'POST /compatibility/subjects/:subject/versions/:version?': reading(async (call) => {
    const { request, subjects } = call
    const messages = subjects.check(await offerOf(call), request.part('version') === null ? null : request.version)
    return { is_compatible: messages.length === 0, ...(request.flag('verbose') && { messages }) }
  }),

  'GET /config/:subject?': reading((call) => call.subjects.configOf(configured(call, 'configs', Code.NoConfig))),
  'PUT /config/:subject?': writing(AlterConfigs, ({ state, request }) =>
    setConfig(state, request.part('subject'), request.body()),
  ),
  'DELETE /config/:subject?': writing(AlterConfigs, (call) => {
    const subject = configured(call, 'configs', Code.NoSubject)
    requireWritable(call.state, subject)
    return { records: call.state.tombstones(subjectKey('CONFIG', subject)), result: call.subjects.configOf(subject) }
  }),
  'GET /mode/:subject?': reading((call) => ({ mode: modeOf(call.state, configured(call, 'modes', Code.NoMode)) })),
  'PUT /mode/:subject?': writing(AlterConfigs, ({ state, request }) =>
    setMode(state, request.part('subject'), request.body().mode, request.flag('force')),
  ),
  'DELETE /mode/:subject?': writing(AlterConfigs, (call) => {
    const subject = configured(call, 'modes', Code.NoSubject)
    return {
      records: call.state.tombstones(subjectKey('MODE', subject)),
      result: { mode: modeOf(call.state, subject) },
    }
  }),
}

function reading(handle: Handler): Handler {
  return async (call) => {
    const subject = call.request.part('subject')
    if (subject !== null) await call.rights.require(Describe, subject)
    await call.store.readToEnd()
    return handle(call)
  }
}

function writing(operation: Operation, decide: (call: Call) => Decision<unknown>): Handler {
  return async (call) => {
    await call.rights.require(operation, call.request.part('subject'))
    return call.store.write(() => decide(call))
  }
}

async function register(call: Call) {
  await call.rights.require(Write, call.request.subject)
  const offer = await offerOf(call)
  // Ids belong to the whole registry: a chosen one could be that of a removed schema, or the last there is.
  if (offer.id !== undefined) await call.rights.require(AlterConfigs, null)
  return entityOf(call, await call.store.write(() => call.subjects.register(offer)))
}

async function offerOf({ request, rights }: Call): Promise<Offer> {
  const offer = request.offer()
  for (const { subject } of offer.references) await rights.require(Describe, subject)
  return offer
}

function entityOf({ request, subjects }: Call, stored: Version) {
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

function chosenVersion({ state, request }: Call): Version {
  return versionOf(state, request.subject, request.version, request.flag('deleted'))
}

/** Resolves to the versions with the request's id or guid that the caller may see. There is at least one. */
async function holdersOf({ request, rights, store, state }: Call): Promise<readonly Version[]> {
  const [id, guid] = [request.part('id'), request.part('guid')]
  const all = () => [...(guid === null ? state.byId.of(Number(id)) : state.byGuid.of(guid.toLowerCase()))]
  const known = store.isLoaded ? await rights.visible(all()) : []
  if (known.length > 0) return known
  await store.readToEnd()
  if (all().length === 0) refuse(Code.NoSchema, `Schema ${id ?? guid} not found`)
  const visible = await rights.visible(all())
  return visible.length > 0
    ? visible
    : refuse(Code.Forbidden, `Schema ${id ?? guid} needs Describe on the topic of one of its subjects.`)
}

async function schemaOf(call: Call): Promise<Version> {
  const [holders, preferred] = [await holdersOf(call), call.request.query.get('subject')]
  return holders.findLast(({ subject }) => subject === preferred) ?? holders[0]!
}

async function usesOf(call: Call) {
  const uses = live(await holdersOf(call), call.request.flag('deleted')).map(({ subject, version }) => ({
    subject,
    version,
  }))
  return uses.sort((a, b) => (a.subject === b.subject ? 0 : a.subject < b.subject ? -1 : 1))
}

async function listSubjects({ request, rights, state }: Call): Promise<string[]> {
  // These prefixes stand for all contexts, and for the default one.
  const prefix = (request.query.get('subjectPrefix') ?? '').replace(/^:[*.]:/, '')
  const [withDeleted, onlyDeleted] = [request.flag('deleted'), request.flag('deletedOnly')]
  const names = state.bySubject.keys().filter((subject) => {
    const isDeleted = state.bySubject.of(subject).every(({ deleted }) => deleted)
    return subject.startsWith(prefix) && (onlyDeleted ? isDeleted : withDeleted || !isDeleted)
  })
  return (await rights.visible(names.sort().map((subject) => ({ subject })))).map(({ subject }) => subject)
}

function listVersions({ request, state }: Call): number[] {
  const onlyDeleted = request.flag('deletedOnly')
  const versions = versionsOf(state, request.subject, onlyDeleted || request.flag('deleted'))
  return request.page(versions.flatMap(({ version, deleted }) => (deleted || !onlyDeleted ? version : [])))
}

async function listSchemas(call: Call) {
  const { request, state } = call
  const [withDeleted, from] = [request.flag('deleted'), request.flag('latestOnly') ? -1 : 0]
  const page = request.page(
    (await listSubjects(call)).flatMap((each) => live(state.bySubject.of(each), withDeleted).slice(from)),
  )
  if (page.reduce((sum, { schema }) => sum + schema.length, 0) > LISTED_CHARACTERS_MAX)
    refuse(Code.Unsupported, `The list exceeds ${LISTED_CHARACTERS_MAX >> 20} MiB: use offset and limit.`)
  // A list has the stored texts, because printing each anew would have no time limit.
  request.query.delete('format')
  return page.map((version) => entityOf(call, version))
}

function latestWithMetadata(call: Call) {
  const { request, state } = call
  const [keys, values] = [request.query.getAll('key'), request.query.getAll('value')]
  const found = versionsOf(state, request.subject, request.flag('deleted')).findLast(({ metadata }) =>
    keys.every((key, i) => metadata?.properties?.[key] === values[i]),
  )
  return entityOf(call, found ?? refuse(Code.NoSchema, 'Schema not found'))
}

/** Returns the request's subject, or null for the whole registry. Refuses a subject without a setting of its own. */
function configured({ request, state }: Call, settings: 'configs' | 'modes', code: number): string | null {
  const subject = request.part('subject')
  if (subject === null || state[settings].has(subject) || request.flag('defaultToGlobal')) return subject
  return refuse(code, `Subject '${subject}' has no ${settings === 'modes' ? 'mode' : 'compatibility'} of its own.`)
}
