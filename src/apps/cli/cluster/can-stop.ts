// `millrace cluster can-stop`: says whether a node can be stopped now. What is unknown counts against it.
//
// Exit code 0: it can. 1: it cannot, and stderr has a line for each reason.

import { Operation } from '../../../base/model/acl.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { surveyBrokers } from '../../../client/admin/health/brokers.ts'
import { heardIdsOf, surveyControllers } from '../../../client/admin/health/controllers.ts'
import { brokenLinksOf, linkProblems, strandedProblem, unreachedVoters } from '../../../client/admin/health/links.ts'
import { isTimeout, type OwnDelay, withOwnDelay } from '../../../client/admin/health/own-delay.ts'
import type { BrokenLink } from '../../../client/admin/health/report.ts'
import { requireClusterRights } from '../../../client/admin/health/rights.ts'
import { type Objection, objectionsToStopping } from '../../../client/admin/health/stop-verdict.ts'
import { inSyncMinimums } from '../../../client/admin/health/unhealthy-partitions.ts'
import { countHiddenTopics, hiddenInWords } from '../../../client/admin/hidden.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import type { Client } from '../../../client/client.ts'
import { describeBrokers } from '../../../client/routing/brokers.ts'
import { pause } from '../../../client/routing/retries.ts'
import { type Result, usingCluster } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'

const POLL_MS = 1000

export interface StopOptions {
  readonly waitMs: number
  readonly timeoutMs: number
}

interface Findings {
  readonly objections: readonly Objection[]
  readonly brokenLinks: readonly BrokenLink[]
}

/** It waits only for as long as an objection may pass, so a topic with a single replica delays no restart. */
export async function canStop(client: Client, node: number, { waitMs, timeoutMs }: StopOptions): Promise<Result> {
  await requireClusterRights(client, [Operation.Describe, Operation.DescribeConfigs])
  const deadlineMs = performance.now() + waitMs
  const look = () =>
    withOwnDelay((delay) => usingCluster(client, timeoutMs, (cluster) => findObjections(client, cluster, node, delay)))

  let findings = await look()
  while (findings.objections.some(({ mayPass }) => mayPass) && performance.now() < deadlineMs) {
    await pause(POLL_MS)
    findings = await look()
  }

  const { objections, brokenLinks } = findings
  const reasons = objections.map(({ text }) => text)
  return {
    json: { node, canStop: reasons.length === 0, reasons, ...(brokenLinks.length > 0 && { brokenLinks }) },
    text: reasons.length === 0 ? `node ${node} can be stopped now` : '',
    warnings: linkProblems(brokenLinks).map(shownText),
    errors: reasons.map((reason) => `node ${node} cannot be stopped now: ${shownText(reason)}`),
  }
}

async function findObjections(client: Client, cluster: Cluster, node: number, delay: OwnDelay): Promise<Findings> {
  const described = await delay.time(describeBrokers(client))
  const unfenced = described.brokers.filter(({ isFenced }) => !isFenced)
  const [controllers, brokers] = await Promise.all([
    surveyControllers(
      cluster,
      unfenced.map(({ brokerId }) => brokerId),
    ),
    surveyBrokers(cluster, described),
  ])
  const brokenLinks = brokenLinksOf(brokers, heardIdsOf(controllers))
  const only = (text: string) => ({ objections: [{ text, mayPass: true }], brokenLinks })
  const hasTimedOut = [controllers, ...brokers.map(({ facts }) => facts)].some(isTimeout)
  const excuse = hasTimedOut ? delay.excuse(cluster.timeoutMs) : null
  if (excuse !== null) return only(excuse)
  if ('unknown' in controllers) return only(`no active controller responds (${controllers.unknown})`)

  const { voters, observers } = controllers.quorum
  const isKnown = [...voters, ...observers].some((each) => each.node === node)
  if (!isKnown && !described.brokers.some(({ brokerId }) => brokerId === node))
    throw new InputError(`the cluster has no node ${node}`)

  // The balancer needs many seconds to find a broker unreachable, and a rolling restart asks sooner. Its finding is
  // left out where the links say more.
  const silent = brokers.filter(({ facts }) => 'unknown' in facts)
  const shunned = controllers.balance?.brokers.filter(({ state }) => state === 'unreachable') ?? []
  const unexplained = shunned.filter((each) => !brokenLinks.some(({ to }) => to === each.node))
  const unreachable = [...new Set([...silent, ...unexplained].map((each) => each.node))]

  // The survey has taken a while, so the ISRs are read after it.
  const topics = await topicsOf(client, null)
  const itsTopics = topics.filter(({ partitions }) => partitions.some(({ isrNodes }) => isrNodes.includes(node)))
  const minimums = await inSyncMinimums(
    client,
    itsTopics.map(({ name }) => name ?? ''),
  )
  const objections = objectionsToStopping(node, {
    ...controllers,
    unreachable,
    brokenLinks,
    unreachedVoters: unreachedVoters(brokers),
    topics: itsTopics,
    inSyncMinimums: minimums,
  })

  const hiddenCount = await countHiddenTopics(client)
  const unreadCount = hiddenCount === 'some' ? hiddenCount : hiddenCount + itsTopics.length - minimums.size
  if (unreadCount !== 0) objections.push({ text: `${hiddenInWords(unreadCount)}, or their configs`, mayPass: false })
  const stranded = brokers.flatMap((broker) => (broker.node === node && strandedProblem(broker)) || [])
  return { objections: [...objections, ...stranded.map((text) => ({ text, mayPass: true }))], brokenLinks }
}
