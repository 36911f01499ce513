// Fences the topics of a millrace source whose copies become writable here, so that the source acknowledges no record
// that would never arrive. The source's topic gets the phase `fenced`, as in the first step of a reversal.
//
// A command only stores that a topic's fence is due, together with its new phase. The passes then act by that phase:
//
//   promoting                      Fence. The promotion waits until the source's replicas are level.
//   stopping, aborting, writable   Fence, as soon as the source can be reached. This is a failover.
//   mirroring, paused              Lift the fence, because the promotion was called off.
//
// So neither the death of a command nor an outage leaves a fence missing or forgotten. A fence that has been set is no
// longer due, and is the source's operator's to lift.
//
// Thread: the mirror's. source-sync.ts calls it.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { RefusedError } from '../../../client/client.ts'
import { pause } from '../../../client/routing/retries.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { changeMirrors, type MirrorView, queryMirrors, type ViewedTopic, viewMirrors } from '../admin/mirrors.ts'
import { changeOf, type MirrorLink, NEVER_MIRRORED, type Phase, type TopicChange } from '../model/mirror.ts'
import { firstLineOf } from './error-line.ts'
import { type Local, namesOf } from './local.ts'
import { existsInSource } from './pass-context.ts'
import { settledReports } from './phases.ts'
import type { SourceCluster, SourceMetadata } from './source.ts'

const CALLED_OFF: readonly Phase[] = ['mirroring', 'paused']
/** A change of the topic's state would make its leaders report anew, so a fence stays due during these phases. */
const SWITCHING: readonly Phase[] = ['promoting', 'stopping', 'aborting']
/** The clients are stopped meanwhile, and the next pass may be seconds away. So a pass waits a little for a fence. */
const SETTLING_POLLS_MAX = 20
const SETTLING_POLL_MS = 100

interface Sites {
  readonly link: MirrorLink
  readonly local: Local
  readonly source: SourceCluster
  readonly metadata: SourceMetadata
}

/** Returns the topics of the mirror whose fences are yet to be set or lifted. */
export function topicsWithDueFence({ topics, dueFences = [] }: MirrorView, source: string): ViewedTopic[] {
  const due = new Set(dueFences)
  return topics.filter(({ topicId, state }) => state.source === source && due.has(topicId))
}

/** Returns the line for topics whose fences a pass could not follow. */
export function unfollowedLine(topics: readonly ViewedTopic[], source: string, error: unknown): string {
  const isCalledOff = topics.every(({ state }) => CALLED_OFF.includes(state.phase))
  const state = isCalledOff ? 'may still be fenced' : 'are not fenced yet, so they may take records'
  return `these ${state} in ${source}: ${someOf(namesOf(topics))}. ${firstLineOf(error)}`
}

/** Resolves to the names of the promoting topics that may still take records in the source. */
export async function followFences(topics: readonly ViewedTopic[], sites: Sites): Promise<string[]> {
  const view = await readSource(sites)
  const changes = topics.flatMap((topic) => {
    const { phase } = topic.state
    const original = view && phase !== 'truncating' ? originalOf(topic, view, sites) : null
    const isLifted = CALLED_OFF.includes(phase)
    if (original?.state.phase !== (isLifted ? 'fenced' : 'writable')) return []
    return changeOf(original, { phase: isLifted ? 'writable' : 'fenced' })
  })
  if ((await changeSource(changes, sites)).isStale) throw new Error('the topics have changed there meanwhile')

  // A change that is stale or refused leaves its fence due, and the next pass repeats it.
  const done = topics.filter(({ state }) => !SWITCHING.includes(state.phase))
  const ends = done.map((topic) => changeOf(topic, {}, { fencesSource: false }))
  await changeMirrors(sites.local.cluster, { topics: ends })

  const promoting = topics.filter(({ state }) => state.phase === 'promoting')
  return namesOf(await unsettledAmong(promoting, sites))
}

/** A fence is in force once the source's replicas are level, because no record can become visible after that. */
async function unsettledAmong(topics: readonly ViewedTopic[], sites: Sites): Promise<readonly ViewedTopic[]> {
  let unsettled = topics
  for (let poll = 0; poll < SETTLING_POLLS_MAX && unsettled.length > 0; poll++) {
    if (poll > 0) await pause(SETTLING_POLL_MS)
    const view = await readSource(sites)
    unsettled = unsettled.filter((topic) => {
      const original = view && originalOf(topic, view, sites)
      return original?.state.phase !== 'fenced' || settledReports(original) === null
    })
  }
  return unsettled
}

/**
 * Resolves to the topics that a promotion would have to fence, and to why it could not. Another cluster's fence is an
 * obstacle: that cluster has taken the topic over, or may lift the fence again.
 */
export async function rehearseFences(topics: readonly ViewedTopic[], sites: Sites) {
  const { link, local } = sites
  try {
    const view = await readSource(sites)
    if (view === null) return { names: [], obstacles: [`${link.name} is not millrace`] }

    const dueNames = new Set(namesOf(topicsWithDueFence(local.view, link.name)))
    const originals = topics.flatMap((topic) => originalOf(topic, view, sites) ?? [])
    const copies = originals.filter(({ state }) => state.phase !== 'writable' && state.phase !== 'fenced')
    const unfenced = originals.filter(({ name, state }) => state.phase === 'writable' || dueNames.has(name))

    // No state has the version 0. So the source checks the right, and then changes nothing.
    const trials = unfenced.map((topic) => changeOf(topic, { phase: 'fenced' }))
    await changeSource(
      trials.map((trial) => ({ ...trial, state: { ...trial.state, version: 0 } })),
      sites,
    )
    const taken = originals.filter(({ name, state }) => state.phase === 'fenced' && !dueNames.has(name))
    const obstacles = [
      ...copies.map(({ name }) => `${name} is a mirror in ${link.name} too`),
      ...taken.map(({ name }) => `${name} is fenced there already, by another promotion or failover`),
    ]
    return { names: namesOf(unfenced), obstacles }
  } catch (error) {
    if (!(error instanceof RefusedError) || error.code !== ErrorCode.ClusterAuthorizationFailed) throw error
    return { names: [], obstacles: [firstLineOf(error)] }
  }
}

/** Resolves to null if the source is not millrace. */
async function readSource({ source, metadata }: Sites): Promise<MirrorView | null> {
  const stored = await source.callAnyBroker(async (broker) =>
    broker.isMillrace ? queryMirrors(broker, 'stored') : null,
  )
  return (
    stored && viewMirrors({ brokerIds: metadata.brokerIds, call: (id, send) => source.callBroker(id, send) }, stored)
  )
}

/** Returns the topic that this one was copied from, or null if that is gone, or has followed this one since. */
function originalOf(topic: ViewedTopic, view: MirrorView, { local, metadata }: Sites): ViewedTopic | null {
  if (!existsInSource(topic, metadata)) return null
  const { name } = topic
  const { topicId, partitions } = metadata.topics.get(name)!
  const stored = view.topics.find((each) => each.topicId === topicId)
  const { clusterId } = local.view
  if (stored?.state.sourceClusterId === clusterId && stored.state.generation > topic.state.generation) return null

  // The source's operator lifts a fence under this name. A topic that was a mirror there stays with that mirror.
  const state = stored?.state ?? NEVER_MIRRORED
  const source = state.source || (view.links.find((link) => link.clusterId === clusterId)?.name ?? clusterId)
  return {
    name,
    topicId,
    partitionCount: partitions.length,
    reports: stored?.reports ?? [],
    state: { ...state, source },
  }
}

async function changeSource(topics: readonly TopicChange[], { source, link }: Sites): Promise<{ isStale: boolean }> {
  // The versions make it safe to send a change to several brokers.
  const { errors, isStale } = await changeMirrors({ callController: (send) => source.callAnyBroker(send) }, { topics })
  if (errors.length === 0) return { isStale }
  if (!errors[0]!.includes('CLUSTER_AUTHORIZATION_FAILED')) throw new Error(errors[0])
  const message = `the mirror's user needs Alter on the topics in ${link.name}, or on its cluster if that is not upgraded yet`
  throw Object.assign(new RefusedError(ErrorCode.ClusterAuthorizationFailed, null), { message })
}
