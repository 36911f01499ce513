// Decides changes of mirrors. A topic's state changes at once with its partitions and configs. Pure.
//
// Invariant: a topic becomes writable, and begins or ends a truncation, only with new leader epochs. So no replica
// fetches a later batch before it knows the state, and no offset is used twice in one epoch.

import { validateTopicConfigs } from '../../../base/config/topic-configs.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import { replicationFactorOfCopy } from '../../../base/model/protocol-values.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import type { ApiError } from '../../../cluster/controller/commands.ts'
import { configRecords } from '../../../cluster/controller/configs/config-changes.ts'
import { addedPartitions } from '../../../cluster/controller/create-partitions.ts'
import { createTopics } from '../../../cluster/controller/create-topics.ts'
import { validateProtecting } from '../../../cluster/controller/deletion-protection.ts'
import { noChange } from '../../../cluster/controller/partition-change.ts'
import type { ArrivingTopic } from '../../../cluster/controller/state.ts'
import { type ControllerState, type Outcome, PAUSE, type Parts } from '../../../cluster/controller/state.ts'
import { RESOURCE_TOPIC } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import {
  allMirrors,
  deletedTopicRecord,
  dueFenceRecords,
  forgettingRecords,
  isDeletedTopic,
  linkOf,
  linkRecords,
  linkRemovalRecords,
  mirrorStateOf,
  mirrorStateRecords,
} from '../metadata/mirrors.ts'
import type { MirrorChanges } from '../model/mirror.ts'
import {
  isCopying,
  isReadOnly,
  keptStartsWith,
  type MirrorLink,
  type MirrorState,
  NEVER_MIRRORED,
  type Phase,
  type TopicChange,
} from '../model/mirror.ts'

/** `newId` is used only if the topic is created. */
type Change = TopicChange & { readonly newId: Uuid; readonly wallMs?: number }
type Decided = readonly AnyMetadataRecord[] | ApiError

const STALE: ApiError = { code: ErrorCode.InvalidUpdateVersion, message: 'The mirror has changed meanwhile.' }

/** A topic in one of these phases belongs to this cluster, or is about to. */
const OWNED: readonly Phase[] = ['stopping', 'aborting', 'writable', 'fenced']

export function alterMirrors(
  state: ControllerState,
  {
    links,
    topics,
    removedLinks = [],
    forgottenTopics = [],
  }: Omit<MirrorChanges, 'topics'> & { readonly topics: readonly Change[] },
): Outcome<readonly { readonly name: string; readonly error: ApiError | null }[]> {
  const result: { name: string; error: ApiError | null }[] = []
  function* take({ name }: { readonly name: string }, decided: Decided) {
    result.push({ name, error: 'code' in decided ? decided : null })
    if (!('code' in decided)) yield decided
  }
  function* parts(): Parts {
    const seen = new Set<string>()
    for (const link of links) yield* [...take(link, alterLink(state, link)), PAUSE]
    for (const link of removedLinks) yield* [...take(link, removeLink(state, link)), PAUSE]
    for (const topic of forgottenTopics) yield* [...take(topic, forgettingRecords(state.image, topic)), PAUSE]
    for (const change of topics) {
      const grows = change.partitionCount !== state.image.topics.byId(change.topicId)?.partitions.length
      yield* take(change, seen.has(change.name) ? STALE : (change.topicId === '' ? create : alterTopic)(state, change))
      seen.add(change.name)
      // The next topic is validated and placed with these partitions in the image.
      if (grows) yield PAUSE
    }
  }
  return { records: parts(), result }
}

/** Returns the records that go with a topic's deletion. A promoted topic leaves its name, so that it stays deleted. */
export function mirrorDeletionRecords(image: MetadataImage, name: string): MetadataRecord[] {
  const state = mirrorStateOf(image, name)
  const isKept = state !== null && OWNED.includes(state.phase) && linkOf(image, state.source) !== null
  return isKept ? [deletedTopicRecord({ source: state.source, name })] : []
}

/** Promoted topics keep their states, which say where this cluster's own producers begin. */
function removeLink({ image }: ControllerState, { name, version }: Pick<MirrorLink, 'name' | 'version'>): Decided {
  if (linkOf(image, name)?.version !== version) return STALE
  const mirror = allMirrors(image).topics.find(({ state }) => state.source === name && isReadOnly(state))
  if (mirror === undefined) return linkRemovalRecords(image, name)
  return { code: ErrorCode.PolicyViolation, message: `The topic ${mirror.name} still mirrors it.` }
}

function alterLink({ image }: ControllerState, link: MirrorLink): Decided {
  return link.version === (linkOf(image, link.name)?.version ?? 0) + 1 ? linkRecords(image, link) : STALE
}

function create(state: ControllerState, change: Change): Decided {
  const link = linkOf(state.image, change.state.source)
  if (!link?.isFollowing || isInternalTopic(change.name)) return STALE
  if (isDeletedTopic(state.image, { source: link.name, name: change.name })) return STALE
  const ofOriginal = replicationFactorOfCopy(change.sourceReplicationFactor ?? 1, state.image.brokers.count)
  const replicationFactor = link.replicationFactor > 0 ? link.replicationFactor : ofOriginal
  const topic = { ...change, topicId: change.newId, replicationFactor, assignments: [] }
  const arrived = arrivalRecords(state, topic, null)
  if ('code' in arrived) return arrived
  const { records, result } = createTopics(state, { topics: [topic], validateOnly: false })
  const created = (records as Parts).next().value
  return result[0]!.error ?? [...arrived, ...created, ...mirrorStateRecords(state.image, topic.topicId, change.state)]
}

function alterTopic(state: ControllerState, change: Change): Decided {
  const { image } = state
  const { name, topicId, leaderEpochs, partitionCount } = change
  const topic = image.topics.byName(name)
  const before = mirrorStateOf(image, name) ?? NEVER_MIRRORED
  if (topic?.topicId !== topicId || change.state.version !== before.version + 1 || isInternalTopic(name)) return STALE
  if (partitionCount < topic.partitions.length) return STALE
  if (leaderEpochs.length > 0 && topic.partitions.some(({ leaderEpoch }, i) => leaderEpoch !== leaderEpochs[i]))
    return STALE
  // A new topic with a deleted one's name is this cluster's. Only a reversal, which fences it first, may take it.
  const deleted = { source: change.state.source, name }
  if (before.version === 0 && change.state.phase === 'mirroring' && isDeletedTopic(image, deleted))
    return { code: ErrorCode.PolicyViolation, message: 'A promoted topic of this name was deleted here.' }
  const configs = new Map(change.configs.map((each) => [each.name, each.value]))
  const message = validateTopicConfigs(configs)
  if (message !== null) return { code: ErrorCode.InvalidConfig, message }
  const refusal = validateProtecting(state, change.configs)
  if (refusal !== null) return refusal
  const added = partitionCount === topic.partitions.length ? [] : addedPartitions(state, name, partitionCount)
  if ('code' in added) return added
  const arrived = arrivalRecords(state, change, topic.partitions.length)
  if ('code' in arrived) return arrived
  // A topic that is truncated follows its source again, which must then stay as it is.
  const isFenceDue = change.state.phase === 'truncating' ? false : change.fencesSource
  return [
    ...(isFenceDue === undefined ? [] : dueFenceRecords(image, topicId, isFenceDue)),
    ...mirrorStateRecords(image, topicId, withAddedPartitions(before, change, topic.partitions.length)),
    ...forgettingRecords(image, deleted),
    ...configRecords(RESOURCE_TOPIC, name, new Map(), configs),
    ...(needsEpoch(before.phase, change.state.phase) ? newEpochs(topic) : []),
    ...arrived,
    ...added,
  ]
}

/** Returns the records with which other features store their part of the change. */
function arrivalRecords({ image, settings }: ControllerState, change: Change, oldCount: number | null): Decided {
  const { topicId, partitionCount, wallMs = 0 } = change
  const topic: ArrivingTopic = { topicId, partitionCount, oldCount, wallMs, states: change }
  const decided = (settings.rules ?? []).map((rules) => rules.arrivalRecords?.(image, topic) ?? [])
  return decided.find((each) => 'code' in each) ?? decided.flatMap((each) => ('code' in each ? [] : each))
}

/** Partitions that the source adds to a mirrored topic start at offset 0, however late the mirror learns of them. */
function withAddedPartitions(
  before: MirrorState,
  { state, partitionCount }: TopicChange,
  oldCount: number,
): MirrorState {
  if (!isCopying(before) || partitionCount === oldCount) return state
  const added = Array.from({ length: partitionCount - oldCount }, (_, i) => oldCount + i)
  // A reversal has stored the starts of all partitions that the source had then.
  const unknown = added.filter((partition) => partition >= state.keptStarts.length)
  return { ...state, keptStarts: keptStartsWith(state, unknown, 0) }
}

function needsEpoch(from: Phase, to: Phase): boolean {
  return from !== to && (to === 'writable' || to === 'truncating' || from === 'truncating')
}

/** A partition without a leader gets its new epoch with the next one. */
function newEpochs({ topicId, partitions }: TopicImage): AnyMetadataRecord[] {
  return partitions.flatMap(({ leader }, i) => (leader < 0 ? [] : { ...noChange(topicId, i), leader }))
}
