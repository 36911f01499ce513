// Makes a share group safe for its worker before that joins, for `work` and for `millrace consume --share`.

import { DEAD_LETTERS_TOPIC } from '../../../base/config/groups/dead-letter-topics.ts'
import { SHARE_OFFSET_RESET } from '../../../base/model/protocol-values.ts'
import { UnsupportedError } from '../../../client/log/errors.ts'
import type { Topics } from '../../../client/routing/topic-leaders.ts'
import type { FoundConfigs } from '../needs/config-access.ts'
import { letterTopicOf, prepareLetterTopic } from '../needs/letter-topic.ts'
import { meetNeeds, refusalOf } from '../needs/meet-needs.ts'
import { COMMITTED_JOBS, DROPPED_JOBS, deadLetterNeeds, FIRST_JOB, holdNeed, type Need } from '../needs/needs.ts'
import { type RetentionHold, requireKnownHold } from '../needs/retention-hold.ts'
import type { Opening } from '../opening.ts'
import type { Configs, GroupConfigs, Notices } from './group-configs.ts'
import { AT_FIRST_JOB, beginAtTime, type QueueStart } from './queue-start.ts'

/** @internal */
export interface QueueRequest {
  readonly group: string
  readonly topics: Topics
  readonly groupConfigs: GroupConfigs
  readonly from: 'beginning' | { readonly timestampMs: number } | undefined
  /** It is false if the worker accepts that failed jobs are dropped. */
  readonly needsLetters: boolean
  /** It is null if the worker accepts that retention deletes jobs. */
  readonly hold: RetentionHold | null
}

/** @internal */
export interface Queue {
  /** It is undefined if the worker may not read them. */
  readonly configs: Configs | undefined
  /** It is null if the group's config says where it begins. */
  readonly start: QueueStart | null
}

/** @internal Resolves to the topic that the group's dead letters go to, or will go to. It is empty if there is none. */
export async function letterTopicFor(
  { group, groupConfigs, needsLetters }: Pick<QueueRequest, 'group' | 'groupConfigs' | 'needsLetters'>,
  opening: Opening,
  found: FoundConfigs | undefined,
): Promise<string> {
  const named = groupConfigs.choiceOf(DEAD_LETTERS_TOPIC)
  if (named !== undefined) return named
  if (!needsLetters || found?.setNames.has(DEAD_LETTERS_TOPIC)) return found?.values.get(DEAD_LETTERS_TOPIC) ?? ''
  return letterTopicOf(group, (await opening.deadLetterRules()).prefix)
}

/** @internal */
export async function prepareQueue(request: QueueRequest, opening: Opening, notices: Notices): Promise<Queue> {
  const { group, topics, groupConfigs, from, hold } = request
  const [found, isMillrace] = await Promise.all([opening.access.read({ group }), opening.isMillrace()])
  const letters = request.needsLetters ? await letterTopicFor(request, opening, found) : ''
  const defaults: Need[] = [
    ...(isMillrace || typeof from === 'object' ? [] : [FIRST_JOB]),
    COMMITTED_JOBS,
    ...(letters === '' ? [] : deadLetterNeeds(letters)),
  ]
  const needs = defaults.filter(({ name }) => groupConfigs.choiceOf(name) === undefined)

  // One refusal names every option that a worker with narrow rights needs.
  const all = hold === null || !isMillrace ? needs : [...needs, holdNeed(topics.keys())]
  if (found === undefined && all.length > 0) await meetNeeds(opening, { group }, all)
  if (found !== undefined && all !== needs) requireKnownHold(group, found, opening)
  if (found !== undefined && all.length > 0) await requireRight(group, all, found, opening)
  if (letters !== '') await requireLetters(group, letters, opening)
  if (!isMillrace) await hold?.take()

  if (letters !== '') await prepareLetterTopic(letters, topics, opening, true)
  const chosen = await groupConfigs.set(found, opening, topics, notices)
  const applied = new Map((await meetNeeds(opening, { group }, needs, found)).map(({ name, value }) => [name, value]))
  if (applied.size > 0) await opening.awaitGroupConfigs(group, applied, topics)
  await hold?.take(found)

  const configs = chosen && new Map([...chosen, ...applied])
  const isResetChosen = groupConfigs.wanted.has(SHARE_OFFSET_RESET) || found?.setNames.has(SHARE_OFFSET_RESET) === true
  return { configs, start: await startOf(request, configs?.get(SHARE_OFFSET_RESET), isResetChosen, opening) }
}

/** A trial shows a missing right before a dead-letter topic is made in vain. */
async function requireRight(group: string, needs: Need[], found: FoundConfigs, opening: Opening): Promise<void> {
  const access = { ...opening.access, edit: () => opening.denialOfAltering(group) }
  await meetNeeds({ access, audience: opening.audience }, { group }, needs, found)
}

/** Apache Kafka would drop the jobs whose letters it does not write. */
async function requireLetters(group: string, topic: string, opening: Opening): Promise<void> {
  const { prefix, hasDeadLetters } = await opening.deadLetterRules()
  if (!hasDeadLetters)
    throw refusalOf(
      { group },
      'Apache Kafka writes dead letters only with share.version 2',
      [DROPPED_JOBS],
      opening.audience,
    )
  if (!topic.startsWith(prefix))
    throw new UnsupportedError(
      `deadLetterTopic ${topic}: the brokers write dead letters only to names that begin with ${prefix}`,
    )
}

/** `reset` is undefined if the worker may not read it. A leader then takes a proposal only if that says `latest`. */
async function startOf(
  { group, topics, from }: QueueRequest,
  reset: string | null | undefined,
  isResetChosen: boolean,
  opening: Opening,
): Promise<QueueStart | null> {
  if (reset !== undefined && reset !== 'latest') {
    if (from === undefined || (from === 'beginning' && reset === 'earliest')) return null
    throw new UnsupportedError(`group ${group}: its ${SHARE_OFFSET_RESET} is ${reset}, which would overrule from`)
  }
  if (typeof from === 'object') return beginAtTime(group, from.timestampMs, topics, opening)
  if (from === undefined && isResetChosen) return null
  return (await opening.isMillrace()) ? AT_FIRST_JOB : beginAtTime(group, 0, topics, opening)
}
