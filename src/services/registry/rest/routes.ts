// The routes of the REST API, and the right that each needs.
//
// A known id is served from memory. Every other response first reads `_schemas` to its end, so it has what any node has
// acknowledged.
import { nextTurn } from '../../../base/lib/timers.ts'
import { Operation } from '../../../base/model/acl.ts'
import { SCHEMA_TYPES } from '../format/schema.ts'
import { TurnOver } from '../format/steps.ts'
import type { Offer } from '../state/candidate.ts'
import {
  type Decision,
  deleteContext,
  deleteSubject,
  deleteVersion,
  modeOf,
  requireWritable,
  setConfig,
  setMode,
} from '../state/changes.ts'
import {
  ANY_CONTEXT,
  contextNamed,
  contextOf,
  GLOBAL_CONTEXT,
  nameOfContext,
  qualified,
  withoutContext,
} from '../state/contexts.ts'
import { Code, refuse } from '../state/errors.ts'
import { subjectToRead, unaliased, versionOf, versionsOf } from '../state/lookups.ts'
import { subjectKey } from '../state/records.ts'
import { live, type State } from '../state/state.ts'
import { type Call, entityOf } from './call.ts'
import { holdersOf, schemaOf } from './holders.ts'
import { listContexts, listSchemas, listSubjects, listVersions } from './lists.ts'

/** A string is sent as it is, null as no content, and any other result as JSON. */
type Handler = (call: Call) => unknown

const { Describe, Write, Delete, AlterConfigs } = Operation

/** A part of a path with `?` is optional. */
export const ROUTES: Readonly<Record<string, Handler>> = {
  'GET ': () => ({}),
  'GET /v1/metadata/id': ({ node }) => ({
    id: '',
    scope: { path: [], clusters: { 'kafka-cluster': node.clusterId, 'schema-registry-cluster': 'schema-registry' } },
  }),
  'GET /v1/metadata/version': ({ node }) => ({ version: node.release, commitId: 'unknown' }),
  'GET /contexts': reading(listContexts),
  'DELETE /contexts/:name': configuring(({ state, request }) =>
    deleteContext(state, contextNamed(request.part('name')!)),
  ),
  'GET /associations/(resources|subjects)/.+': () => [],
  'GET /schemas/types': () => SCHEMA_TYPES,
  'GET /schemas': reading(listSchemas),
  'GET /schemas/guids/:guid': async (call) => entityOf(call, await schemaOf(call)),
  'GET /schemas/guids/:guid/ids': reading(async (call) => {
    const ids = new Map((await holdersOf(call)).map(({ subject, id }) => [nameOfContext(contextOf(subject)), id]))
    return [...ids.keys()].sort().map((context) => ({ context, id: ids.get(context) }))
  }),
  'GET /schemas/ids/:id': async (call) => {
    const wantsMax = call.request.flag('fetchMaxId')
    if (wantsMax) await call.store.readToEnd()
    return { ...entityOf(call, await schemaOf(call)), ...(wantsMax && { maxId: call.state.highestId }) }
  },
  'GET /schemas/ids/:id/schema': async (call) => entityOf(call, await schemaOf(call)).schema,
  'GET /schemas/ids/:id/subjects': reading(async (call) =>
    call.request.page([...new Set((await usesOf(call)).map(({ subject }) => subject))]),
  ),
  'GET /schemas/ids/:id/versions': reading(async (call) => call.request.page(await usesOf(call))),

  'GET /subjects': reading(async (call) => call.request.page(await listSubjects(call, ANY_CONTEXT))),
  'POST /subjects/:subject': onSubject(Describe, subjectToRead, async (call, subject) =>
    entityOf(
      call,
      await withOffer(call, subject, (offer) => call.subjects.lookUp(offer, call.request.flag('deleted'))),
    ),
  ),
  'DELETE /subjects/:subject': onSubject(Delete, unaliased, ({ store, state, request, rights }, subject) =>
    store.write(() => deleteSubject(state, subject, request.flag('permanent')), rights.admit),
  ),
  'GET /subjects/:subject/metadata': onSubject(Describe, subjectToRead, latestWithMetadata),
  'GET /subjects/:subject/versions': onSubject(Describe, unaliased, listVersions),
  'POST /subjects/:subject/versions': onSubject(Write, unaliased, register),
  'GET /subjects/:subject/versions/:version': onSubject(Describe, subjectToRead, chosenVersion),
  'GET /subjects/:subject/versions/:version/schema': onSubject(
    Describe,
    subjectToRead,
    (call, subject) => chosenVersion(call, subject).schema,
  ),
  'GET /subjects/:subject/versions/:version/referencedby': onSubject(Describe, unaliased, async (call, subject) => {
    const { state, request, rights } = call
    const referrers = await rights.visible(live(state.referrersOf(versionOf(state, subject, request.version, true))))
    return request.page([...new Set(referrers.map(({ id }) => id))].sort((a, b) => a - b))
  }),
  'DELETE /subjects/:subject/versions/:version': onSubject(
    Delete,
    unaliased,
    ({ store, state, request, rights }, subject) =>
      store.write(() => deleteVersion(state, subject, request.version, request.flag('permanent')), rights.admit),
  ),
  'POST /compatibility/subjects/:subject/versions/:version?': onSubject(Describe, unaliased, async (call, subject) => {
    const { request, subjects } = call
    const wanted = request.part('version') === null ? null : request.version
    const messages = await withOffer(call, subject, (offer) => subjects.check(offer, wanted))
    return { is_compatible: messages.length === 0, ...(request.flag('verbose') && { messages }) }
  }),

  'GET /config/:subject?': reading((call) => call.subjects.configOf(configured(call, 'configs', Code.NoConfig))),
  'PUT /config/:subject?': configuring(({ state, request }) =>
    setConfig(state, request.subject || null, request.body()),
  ),
  'DELETE /config/:subject?': configuring((call) => {
    const subject = configured(call, 'configs', Code.NoSubject)
    requireWritable(call.state, subject)
    return { records: call.state.tombstones(subjectKey('CONFIG', subject)), result: call.subjects.configOf(subject) }
  }),
  'GET /mode/:subject?': reading((call) => ({ mode: modeOf(call.state, configured(call, 'modes', Code.NoMode)) })),
  'PUT /mode/:subject?': configuring(({ state, request }) =>
    setMode(state, request.subject || null, request.body().mode, request.flag('force')),
  ),
  'DELETE /mode/:subject?': configuring((call) => {
    const subject = configured(call, 'modes', Code.NoSubject)
    return {
      records: call.state.tombstones(subjectKey('MODE', subject)),
      result: { mode: modeOf(call.state, subject) },
    }
  }),
}

function reading(handle: Handler): Handler {
  return async (call) => {
    const { subject } = call.request
    if (withoutContext(subject) !== '') await call.rights.require(Describe, subject)
    await call.store.readToEnd()
    return handle(call)
  }
}

function configuring(decide: (call: Call) => Decision<unknown>): Handler {
  return async (call) => {
    await call.rights.require(AlterConfigs, call.request.subject)
    await call.store.readToEnd()
    return call.store.write(() => decide(call), call.rights.admit)
  }
}

/** The caller needs the right on the subject of the path, and on the one that it stands for. */
function onSubject(
  operation: Operation,
  resolve: (state: State, subject: string) => string,
  handle: (call: Call, subject: string) => unknown,
): Handler {
  return async (call) => {
    const { request, rights, store, state } = call
    await rights.require(operation, request.subject)
    await store.readToEnd()
    const subject = resolve(state, request.subject)
    if (subject !== request.subject) await rights.require(operation, subject)
    return handle(call, subject)
  }
}

function register(call: Call, subject: string) {
  return withOffer(call, subject, async (offer) => {
    // Ids belong to the whole registry: a chosen one could be that of a removed schema, or the last there is.
    if (offer.id !== undefined) await call.rights.require(AlterConfigs, null)
    return entityOf(call, await call.store.write(() => call.subjects.register(offer), call.rights.admit))
  })
}

/** Other requests run between the turns of the work. */
async function withOffer<Result>(
  { request, rights }: Call,
  subject: string,
  work: (offer: Offer) => Result,
): Promise<Awaited<Result>> {
  const offer = request.offer(subject)
  for (const each of offer.references) await rights.require(Describe, qualified(each.subject, subject))
  for (; ; await nextTurn()) {
    try {
      return await work(offer)
    } catch (error) {
      if (!(error instanceof TurnOver)) throw error
    }
  }
}

function chosenVersion(call: Call, subject: string) {
  return entityOf(call, versionOf(call.state, subject, call.request.version, call.request.flag('deleted')))
}

async function usesOf(call: Call) {
  const uses = live(await holdersOf(call), call.request.flag('deleted')).map(({ subject, version }) => ({
    subject,
    version,
  }))
  return uses.sort((a, b) => (a.subject === b.subject ? 0 : a.subject < b.subject ? -1 : 1))
}

function latestWithMetadata(call: Call, subject: string) {
  const { request, state } = call
  const keys = request.query.getAll('key')
  const values = request.query.getAll('value')
  const found = versionsOf(state, subject, request.flag('deleted')).findLast(({ metadata }) =>
    keys.every((key, i) => metadata?.properties?.[key] === values[i]),
  )
  return entityOf(call, found ?? refuse(Code.NoSchema, 'Schema not found'))
}

/**
 * Returns the request's subject or context, or null for the default context. Refuses a subject without a setting of its
 * own.
 */
function configured({ request, state }: Call, settings: 'configs' | 'modes', code: number): string | null {
  const subject = request.subject || null
  if (subject === null || subject === GLOBAL_CONTEXT || state[settings].has(subject) || request.flag('defaultToGlobal'))
    return subject
  return refuse(code, `Subject '${subject}' has no ${settings === 'modes' ? 'mode' : 'compatibility'} of its own.`)
}
