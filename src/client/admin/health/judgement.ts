// Decides whether a cluster is healthy, and describes each problem. Pure.
//
// Invariant: a cluster is healthy only if everything about its nodes and partitions is known. A rolling upgrade stops
// the next node on this verdict.

import { DEFAULT_REPLICAS } from '../../../base/config/protection/replication-defaults.ts'
import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import { nameOf } from '../../partitions.ts'
import type { Unknown } from '../../routing/brokers.ts'
import { type HiddenCount, hiddenInWords } from '../hidden.ts'
import type { SurveyedBroker } from './brokers.ts'
import { clockProblems, verdictsAmong } from './clocks.ts'
import { type Controllers, heardIdsOf } from './controllers.ts'
import { judgeDamage } from './damage.ts'
import { ELR_ADVICE } from './elr-advice.ts'
import { brokenLinksOf, linkDoubtOf, linkProblems, strandedProblem } from './links.ts'
import { isTimeout } from './own-delay.ts'
import { queueAdvice } from './queues.ts'
import type { Balance, Findings, NodeState, NodeStatus, Quorum, Replica, Status, UnhealthyPartition } from './report.ts'
import { DENIED, type StuckTransaction } from './transactions.ts'
import { summaryOf, unhealthyTopics } from './unhealthy-partitions.ts'

const TRANSACTIONS_NAMED_MAX = 10
const TOPICS_NAMED_MAX = 50
/** A live observer fetches several times within this. */
export const OBSERVER_SILENT_MS_MAX = 2000
/** A user who only monitors should not need to read records, so this is advice and no problem. */
const TRANSACTIONS_DENIED =
  'this user cannot check for hanging transactions: that needs Read on all topics and Describe on all transactional ids'
const OLD_DISK_VOTES =
  'has a new disk, and its old one is still a voter: if that lasts, see "A node has lost its disk" in docs/cluster.md'

export interface Survey {
  readonly clusterId: string
  readonly controllers: Controllers | Unknown
  readonly brokers: readonly SurveyedBroker[]
  readonly topics: readonly MetadataResponseTopic[]
  /** The number of topics that the user may not describe. */
  readonly hiddenTopics: HiddenCount
  readonly lacking: readonly UnhealthyPartition[]
  readonly transactions: readonly StuckTransaction[] | Unknown | typeof DENIED
  readonly findings?: readonly Findings[]
  /** Why the command's own delays explain its timeouts. No node is blamed for those then. */
  readonly excuse?: string | null
}

type Fault = readonly [state: NodeState, text: string]

export function judge(survey: Survey): Status {
  const { clusterId, controllers, brokers, topics, hiddenTopics, lacking, transactions, excuse = null } = survey
  const isExcused = (found: object) => excuse !== null && isTimeout(found)
  const known = 'unknown' in controllers ? null : controllers
  const quorum = known?.quorum ?? null
  const judged = nodeIdsOf(brokers, quorum).map((node) => judgeNode(node, brokers, quorum, topics, isExcused))
  const { findings = [] } = survey
  const { damaged, problems: damageProblems } = judgeDamage(brokers)
  const brokenLinks = brokenLinksOf(brokers, heardIdsOf(controllers))
  const verdicts = verdictsAmong(brokers)
  const problems = [
    ...(excuse === null ? [] : [excuse]),
    ...('unknown' in controllers && !isExcused(controllers) ? [noControllerProblem(controllers)] : []),
    ...judged.flatMap(({ problem }) => problem ?? []),
    ...clockProblems(verdicts, brokers),
    ...linkProblems(brokenLinks),
    ...brokers.flatMap((broker) => strandedProblem(broker) ?? []),
    ...(known?.addressProblems ?? []),
    ...(lacking.length > 0 ? [`partitions: ${summaryOf(lacking)}`] : []),
    ...(hiddenTopics === 0 ? [] : [`${hiddenInWords(hiddenTopics)}, so their state is unknown`]),
    ...(transactions === DENIED || (excuse !== null && 'unknown' in transactions)
      ? []
      : transactionProblems(transactions)),
    ...damageProblems,
    ...findings.flatMap((each) => each.problems ?? []),
  ]
  const advice = [
    ...singleCopyAdvice(topics, brokers),
    ...metadataAdvice(brokers),
    ...unservedFileAdvice(brokers),
    ...brokers.flatMap(vacatedDiskAdvice),
    ...(known?.balance ? balanceAdvice(known.balance, brokers) : []),
    ...queueAdvice(brokers),
    ...openListenerAdvice(brokers),
    ...findings.flatMap((each) => each.advice ?? []),
    ...elrAdvice(brokers),
    ...(transactions === DENIED ? [TRANSACTIONS_DENIED] : []),
  ]
  return {
    clusterId,
    isWell: problems.length === 0,
    problems,
    advice,
    quorum,
    nodes: judged.map(({ status }) => status),
    brokers: brokers.map(({ facts: _, ...broker }) => broker),
    topics: topics.length,
    partitionCount: partitionCountOf(topics),
    moving: known === null ? null : partitionCountOf(known.reassignments),
    lacking,
    ...unhealthyTopics(lacking, topics),
    ...(known?.balance && { balance: known.balance }),
    ...(damaged.length > 0 && { damaged }),
    ...(brokenLinks.length > 0 && { brokenLinks }),
    ...(verdicts.length > 0 && { verdicts }),
    ...Object.assign({}, ...findings.map(({ members }) => members)),
  }
}

/** It is advice and no problem, because the operator may have asked for one copy, and a rolling restart must go on. */
function singleCopyAdvice(topics: readonly MetadataResponseTopic[], brokers: readonly SurveyedBroker[]): string[] {
  const names = topics.flatMap(({ name, partitions }) =>
    partitions.some(({ replicaNodes }) => replicaNodes.length === 1) ? name! : [],
  )
  if (brokers.length < 2 || names.length === 0) return []
  const left = names.length - TOPICS_NAMED_MAX
  const named = names.toSorted().slice(0, TOPICS_NAMED_MAX).join(', ') + (left > 0 ? `, and ${left} more` : '')
  const factor = Math.min(DEFAULT_REPLICAS, brokers.length)
  const hasMore = topics.some(({ partitions }) => partitions.some(({ replicaNodes }) => replicaNodes.length > factor))
  const command = `millrace cluster spread --replication-factor ${factor}${hasMore ? ' --keep-more' : ''}`
  return [
    `these topics have one copy, which is lost with its node: ${named}. To give all topics ${factor} replicas: ${command}`,
  ]
}

function vacatedDiskAdvice({ node, facts }: SurveyedBroker): string[] {
  const paths = 'unknown' in facts ? [] : (facts.verdicts?.vacatedDirectories ?? [])
  return paths.map((path) => `the disk of ${path} on node ${node} is full, but holds no replica, and gets none`)
}

function noControllerProblem({ unknown }: Unknown): string {
  return (
    `no active controller responds (${unknown}): the quorum has lost its majority, or this broker cannot reach it. ` +
    "Brokers and partitions are shown from this broker's last metadata"
  )
}

/**
 * An observer that is not a broker is a controller that is not a voter. The leader still lists it for minutes after it
 * has stopped.
 */
function nodeIdsOf(brokers: readonly SurveyedBroker[], quorum: Quorum | null): number[] {
  const observers = quorum?.observers.filter(({ silentMs }) => (silentMs ?? 0) < OBSERVER_SILENT_MS_MAX) ?? []
  const ids = [...brokers, ...(quorum?.voters ?? []), ...observers].map(({ node }) => node)
  return [...new Set(ids)].sort((a, b) => a - b)
}

function judgeNode(
  node: number,
  brokers: readonly SurveyedBroker[],
  quorum: Quorum | null,
  topics: readonly MetadataResponseTopic[],
  isExcused: (found: object) => boolean,
): { status: NodeStatus; problem: string | null } {
  const isIt = (each: { node: number }) => each.node === node
  const broker = brokers.find(isIt)
  const voter = quorum?.voters.find(isIt)
  const replica = voter ?? quorum?.observers.find(isIt)
  const isController =
    voter !== undefined || broker === undefined || (!('unknown' in broker.facts) && broker.facts.isController)
  const isUnknown = broker !== undefined && !broker.isFenced && isExcused(broker.facts)
  const faults = broker === undefined || isUnknown ? [] : brokerFaults(broker, topics)
  if (quorum !== null) {
    if (voter?.silentMs === null && quorum.observers.some(isIt)) faults.push(['no vote', OLD_DISK_VOTES])
    else if (voter !== undefined || !broker?.isFenced) faults.push(...fetchFaults(replica, quorum))
    if (isController && voter === undefined) faults.push(['no vote', notVoterText(broker)])
  }
  const roles = [...(broker === undefined ? [] : ['broker' as const]), ...(isController ? ['controller' as const] : [])]
  const behind = replica === undefined || replica.silentMs === null ? null : replica.behind
  return {
    status: { node, roles, state: faults[0]?.[0] ?? (isUnknown ? 'unknown' : 'serves'), behind },
    problem:
      faults.length === 0 ? null : `node ${node} (${roles.join(', ')}) ${faults.map(([, text]) => text).join('; it ')}`,
  }
}

function brokerFaults({ node, isFenced, facts }: SurveyedBroker, topics: readonly MetadataResponseTopic[]): Fault[] {
  const fenced: Fault[] = isFenced ? [['fenced', 'is fenced']] : []
  if ('unknown' in facts) {
    const led = topics.reduce(
      (sum, { partitions }) => sum + partitions.filter((each) => each.leaderId === node).length,
      0,
    )
    const leads = led === 0 ? '' : `, so the state of the ${led} partitions that it leads is unknown`
    return [...fenced, ['unreachable', `does not respond (${facts.unknown})${leads}`]]
  }
  return [
    ...facts.fullDirectories.map((path): Fault => ['disk full', `rejects records: the disk of ${path} is full`]),
    ...facts.failedDirectories.map((path): Fault => ['disk failed', `has an offline log directory: ${path}`]),
    ...fenced,
  ]
}

function fetchFaults(replica: Replica | undefined, { leader }: Quorum): Fault[] {
  if (replica?.isCaughtUp) return []
  if (replica === undefined || replica.silentMs === null) {
    return [
      [
        'silent',
        `has never fetched metadata from node ${leader} since that became the active controller: it is down or cut off, or has not joined`,
      ],
    ]
  }
  if (replica.isHeard) return [['catching up', `is ${replica.behind} metadata records behind`]]
  return [['silent', `has not fetched metadata for ${Math.round(replica.silentMs / 1000)} s`]]
}

function notVoterText(broker: SurveyedBroker | undefined): string {
  const other = broker === undefined ? ', or is a broker that is not registered' : ''
  return `has not joined the voters${other}: see controller.quorum.auto.join.enable, or if it was removed, stop it or see "Use a removed node again" in docs/cluster.md`
}

function transactionProblems(transactions: readonly StuckTransaction[] | Unknown): string[] {
  if ('unknown' in transactions) return [`it is unknown whether transactions hang: ${transactions.unknown}`]
  const named = transactions.slice(0, TRANSACTIONS_NAMED_MAX).map((stuck) => {
    const { topic, partition, startOffset, transactionalId } = stuck
    const what =
      transactionalId === null
        ? `a transaction hangs in ${nameOf(stuck)}`
        : `${nameOf(stuck)} rejects the marker of transaction ${JSON.stringify(transactionalId)}`
    const command = `millrace transaction abort --topic ${topic}:${partition} --start-offset ${startOffset}`
    return `${what}, and read_committed consumers are blocked. To end it: ${command}`
  })
  const left = transactions.length - named.length
  return left > 0 ? [...named, `${left} more transactions are stuck`] : named
}

/** These are advice and no problems, because they must not stop a rolling restart. */
function balanceAdvice({ obstacles, brokers, paused }: Balance, surveyed: readonly SurveyedBroker[]): string[] {
  const effects: Record<string, string> = {
    slow: 'is far slower than its peers, and leads nothing until that ends',
    drained: 'is drained, and leads nothing until millrace cluster undrain',
    leaving: 'is leaving the cluster: see millrace cluster balance',
  }
  const effectOf = (node: number, state: string) => (state === 'slow' && linkDoubtOf(node, surveyed)) || effects[state]
  return [
    ...brokers.flatMap(({ node, state }) =>
      Object.hasOwn(effects, state) ? `node ${node} ${effectOf(node, state)}` : [],
    ),
    ...(paused === null ? [] : [pauseAdvice(paused)]),
    ...obstacles.map((text) => `the balancer is blocked: ${text}`),
  ]
}

export function pauseAdvice(paused: string): string {
  const effect = paused === 'all' ? 'is paused, and repairs nothing' : 'repairs, but evens nothing out'
  return `the balancer ${effect} until millrace cluster balance resume`
}

/** These must not stop a rolling upgrade, which may be their remedy. Brokers of one release report the same. */
function metadataAdvice(brokers: readonly SurveyedBroker[]): Set<string> {
  return new Set(brokers.flatMap(({ facts }) => ('unknown' in facts ? [] : (facts.metadataNotices ?? []))))
}

/** Such files may have the very records that an operator is about to give up. */
function unservedFileAdvice(brokers: readonly SurveyedBroker[]): string[] {
  return brokers.flatMap(({ node, facts }) =>
    'unknown' in facts ? [] : (facts.unservedFiles ?? []).map((warning) => `on node ${node}, ${warning}`),
  )
}

function openListenerAdvice(brokers: readonly SurveyedBroker[]): string[] {
  const open = brokers.flatMap(({ node, facts }) =>
    'unknown' in facts ? [] : facts.openListeners.map((listener) => `${listener} of node ${node}`),
  )
  if (open.length === 0) return []
  return [
    `whoever reaches these listeners may read, write and delete everything: ${open.join(', ')}. To secure them: millrace tls init`,
  ]
}

/**
 * The feature matters only with several brokers, and may be enabled only when all of them are new enough to report its
 * level.
 */
function elrAdvice(brokers: readonly SurveyedBroker[]): string[] {
  const isOff = brokers.length > 1 && brokers.every(({ facts }) => !('unknown' in facts) && facts.isElrOn === false)
  const { why, command } = ELR_ADVICE
  return isOff ? [`eligible leader replicas are off: ${why}. To enable them: ${command}`] : []
}

function partitionCountOf(topics: readonly { readonly partitions: readonly unknown[] }[]): number {
  return topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
}
