// Serves the private tags of mirrors: queries in DescribeLogDirs, and changes in IncrementalAlterConfigs. Runs on the
// control thread.

import { isDeepStrictEqual } from 'node:util'
import { Operation } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ApiError } from '../../../cluster/controller/commands.ts'
import { decide } from '../../../cluster/controller/decide.ts'
import { RESOURCE_TOPIC } from '../../../cluster/metadata/configs.ts'
import type { ControlContext } from '../../../server/api/define-api.ts'
import { errorFields } from '../../../server/api/errors.ts'
import { isLike, parsedJson } from '../../../server/api/json-shapes.ts'
import { clusterDenied, isClusterAllowed, isTopicAllowed } from '../../../server/api/permissions.ts'
import { alterMirrors } from '../controller/mirrors.ts'
import { ensureSiteRange } from '../controller/rules.ts'
import { mirrorStateOf } from '../metadata/mirrors.ts'
import type { MirrorQuery, TopicChange } from '../model/mirror.ts'
import {
  MALFORMED_CHANGES,
  type MirrorChanges,
  type MirrorState,
  NEVER_MIRRORED,
  NEW_LINK,
  NO_QUERY,
  PHASES,
  QUERY_TYPES,
} from '../model/mirror.ts'
import { NEEDS_ALTER } from './summaries.ts'

const STATE: MirrorState = {
  ...NEVER_MIRRORED,
  targets: [0],
  keptStarts: [0],
  copiedEnds: [0],
  localStarts: [0],
  aborted: [{ partition: 0, producerId: 0, firstOffset: 0 }],
  findings: [{ partition: 0, isStop: false, text: '' }],
}

const CHANGES = {
  links: [{ ...NEW_LINK, acls: [''], ignoresSchemas: true }],
  removedLinks: [{ name: '', version: 0 }],
  forgottenTopics: [{ source: '', name: '' }],
  topics: [
    {
      name: '',
      topicId: '',
      partitionCount: 0,
      state: STATE,
      configs: [{ name: '', value: '' }],
      leaderEpochs: [0],
      sourceReplicationFactor: 0,
      fencesSource: true,
    },
  ],
} satisfies MirrorChanges

/** These members of the examples may be missing. */
const OPTIONAL_MEMBERS = [
  'ignoresSchemas',
  'removedLinks',
  'forgottenTopics',
  'sourceReplicationFactor',
  'fencesSource',
]
const SOURCE_NAME = /^[\w-]{1,64}$/

/** The result is JSON, with either `result` or `error`. */
export async function serveMirrorQuery(
  bytes: Uint8Array,
  context: ControlContext,
  serve: (query: MirrorQuery) => Promise<unknown>,
): Promise<Uint8Array> {
  const result = async () => {
    const query = parsedLike(bytes, { ...NO_QUERY, names: [''] })
    if (query === null || !QUERY_TYPES.includes(query.type)) throw new Error('this node serves no such query')
    // The broker reads a source with its own credentials.
    if (query.type !== 'stored' && query.type !== 'broker' && !isClusterAllowed(context, Operation.Alter))
      throw new Error(NEEDS_ALTER)
    return { result: await serve(query) }
  }
  return Buffer.from(JSON.stringify(await result().catch(({ message }: Error) => ({ error: message }))))
}

export async function serveMirrorChanges(bytes: Uint8Array, validateOnly: boolean, context: ControlContext) {
  const row = (resourceName: string, error: ApiError | null) => ({
    ...errorFields(error),
    resourceType: RESOURCE_TOPIC,
    resourceName,
  })
  const changes = parsedChanges(bytes, context)
  const hasOnlyFences = changes !== null && areOnlyFences(changes, context)
  const mayFence = hasOnlyFences && changes.topics.every(({ name }) => isTopicAllowed(context, Operation.Alter, name))
  if (!mayFence && !isClusterAllowed(context, Operation.Alter)) return [row('mirrors', clusterDenied)]
  const isValid =
    changes?.links.every(({ name }) => SOURCE_NAME.test(name)) &&
    changes.topics.every(({ state }) => PHASES.includes(state.phase))
  if (!isValid || validateOnly) return [row('mirrors', { code: ErrorCode.InvalidRequest, message: MALFORMED_CHANGES })]
  // This comes first, so that no broker learns of a mirror before it has learnt to give up its old block of ids.
  if (!hasOnlyFences) await decide(context, ensureSiteRange, context.newUuid())
  const topics = changes!.topics.map((each) => ({ ...each, newId: context.newUuid(), wallMs: context.wallMs() }))
  return (await decide(context, alterMirrors, { ...changes!, topics })).map(({ name, error }) => row(name, error))
}

/**
 * Returns whether the changes do nothing but set or lift fences. The mirror of another cluster makes those, and needs
 * only Alter on the topics for them, because Alter on the cluster would let it grant itself every right.
 */
function areOnlyFences({ topics, ...others }: MirrorChanges, { image }: ControlContext): boolean {
  const isFence = (change: TopicChange) => {
    const { name } = change
    const { phase, source, version } = change.state
    const topic = image.topics.byName(name)
    const before = mirrorStateOf(image, name) ?? NEVER_MIRRORED
    const isToggle = [before.phase, phase].every((each) => each === 'writable' || each === 'fenced')
    // A later version could meet a state that is not the one that is compared here.
    if (topic === undefined || !isToggle || version > before.version + 1 || !SOURCE_NAME.test(source)) return false
    const state = { ...before, phase, version, source: before.source || source }
    const { topicId, partitions } = topic
    return isDeepStrictEqual(change, {
      name,
      topicId,
      partitionCount: partitions.length,
      state,
      configs: [],
      leaderEpochs: [],
    })
  }
  return topics.length > 0 && Object.values(others).every(({ length }) => length === 0) && topics.every(isFence)
}

/** A topic may have the travelling state of each feature. */
function parsedChanges(bytes: Uint8Array, { features }: ControlContext): MirrorChanges | null {
  const shapes = features.flatMap(({ travelling }) => travelling ?? [])
  const topic = Object.assign({}, CHANGES.topics[0], ...shapes.map(({ example }) => example))
  const optional = [...OPTIONAL_MEMBERS, ...shapes.flatMap((shape) => shape.optional)]
  return parsedLike<MirrorChanges>(bytes, { ...CHANGES, topics: [topic] }, optional)
}

/** Returns null unless the JSON has the members and types of the example. Every shard will read what is stored. */
function parsedLike<Value>(bytes: Uint8Array, example: Value, optional: readonly string[] = []): Value | null {
  const value = parsedJson(bytes)
  return isLike(value, example, optional) ? value : null
}
