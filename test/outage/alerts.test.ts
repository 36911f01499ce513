// Checks that every alert rule fires on metrics that a node renders. The rarer faults are staged here; outages.test.ts
// has real nodes.

import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { NO_DAMAGE } from '../../src/base/model/damage.ts'
import { COUNTER } from '../../src/base/observe/counters.ts'
import { VERDICT } from '../../src/cluster/metadata/health/verdicts.ts'
import { MetadataImage } from '../../src/cluster/metadata/image.ts'
import type { BalanceDriver } from '../../src/server/broker/control/balance-driver.ts'
import type { ControlPlane } from '../../src/server/broker/control/control-plane.ts'
import { clockMetrics } from '../../src/server/broker/http/clock-metrics.ts'
import { linkMetrics } from '../../src/server/broker/http/link-metrics.ts'
import { quorumMetrics } from '../../src/server/broker/http/quorum-metrics.ts'
import { securityMetrics } from '../../src/server/broker/http/security-metrics.ts'
import { brokerRecord, partitionRecord, topicRecord } from '../cluster/metadata/records.ts'
import { late, NO_LAGS, STATE, shardWith, stage, stagedFeatures } from '../server/broker/staged-metrics.ts'
import { anchorsOf } from '../tidy/texts.ts'
import { ALERTS, firingAlerts, hasPromtool, rulesText } from './promtool.ts'

const NOW_MS = 1_000_000

function quorumOf(image: MetadataImage, described: object, uncleanCount = 0) {
  const description = {
    leaderId: 1,
    isLeaderHeard: true,
    isVoter: true,
    epoch: 1,
    highWatermark: 10,
    observers: [],
    voters: [{ id: 1, endOffset: 10, fetchedAtMs: NOW_MS }],
    ...described,
  }
  const quorum = { endOffset: 10, describe: () => description }
  const uncleanElections = { count: uncleanCount, decidedCount: uncleanCount }
  const plane = { quorum, image, isActive: description.isLeaderHeard, uncleanElections }
  const isFaulty = uncleanCount > 0
  const lastReport = {
    obstacles: isFaulty ? ['no room'] : [],
    runningCount: 1,
    idleMsMax: isFaulty ? 660_000 : 540_000,
    waitingCount: 1,
    brokers: [{ id: 1, state: isFaulty ? 'slow' : 'serves' }],
  }
  const link = { to: 2, role: 'broker', address: 'node-2:9092', error: 'ETIMEDOUT', failingMs: 40_000 } as const
  return () =>
    quorumMetrics(
      { ...plane, electionCount: 1 } as unknown as ControlPlane,
      true,
      {
        lastReport,
        begunCounts: new Map(),
      } as unknown as BalanceDriver,
      [linkMetrics(1, isFaulty ? [link] : []), clockMetrics(1, image, -1)],
    )
}

/** The clock of promtool begins in 1970. */
function securityOf(daysLeft: number, openListeners: string[]) {
  return () =>
    securityMetrics({ counters: [], expiries: [{ listener: 'SSL', wallMs: daysLeft * 86_400_000 }], openListeners })
}

const HEALTHY_FEATURES = await stagedFeatures('healthy')
const FAILING_FEATURES = await stagedFeatures('failing')

function healthyNode(described = {}): Promise<string> {
  const state = { ...STATE, heldPartitions: [], rejectedMarkers: [], damage: NO_DAMAGE, isRetentionHeld: false }
  const shards = [shardWith({ state: async () => state })]
  return stage({
    shards,
    quorum: quorumOf(new MetadataImage(), described),
    security: securityOf(15, []),
    features: HEALTHY_FEATURES,
  }).metrics.text()
}

function faultyNode(): Promise<string> {
  const image = new MetadataImage()
  const offline = partitionRecord(1, 0, { replicas: [1, 2], directories: [], isr: [2], leader: -1 })
  const brokers = [brokerRecord(1), { ...brokerRecord(2), fenced: true }]
  const wrongClock = VERDICT.record({ nodeId: 1 }, { clock: { offsetMs: -3_600_000, isDisputed: false } })
  image.apply({ offset: 10, epoch: 1, records: [...brokers, topicRecord('orders', 1), offline, wrongClock] })
  const [hanging] = STATE.heldPartitions
  const state = {
    ...STATE,
    isDiskFull: true,
    heldForGroups: { bytes: 900, usedShareMax: 0.9 },
    heldPartitions: [hanging!, { ...hanging!, partition: 1, state: 'Ongoing', ms: 960_000 }],
    queueNotices: (['dead_letters', 'lost'] as const).map((cause) => ({
      group: 'workers',
      topic: 'orders',
      partition: 0,
      cause,
      text: '',
    })),
  }
  const at = { topic: 'orders', partition: 0 }
  const shard = shardWith({
    state: async () => state,
    groupLags: async () => ({
      ...NO_LAGS,
      lags: [
        { ...at, group: 'readers', committedOffset: 3, endOffset: { unknown: 'offline' }, secondsToLoss: Number.NaN },
        { ...at, group: 'slow', committedOffset: 3, endOffset: 9, secondsToLoss: 600 },
        { ...at, group: 'workers', committedOffset: 3, settledCount: 2, endOffset: 9, secondsToLoss: Number.NaN },
      ],
      leftOut: 0,
    }),
    partitionOffsets: async () => ({ offsets: [], lags: [{ ...at, replica: 2, records: 7, ms: 11_000 }], leftOut: 0 }),
  })
  const { metrics, counters } = stage({
    image,
    shards: [shard, late],
    minIsrOf: () => 2,
    quorum: quorumOf(image, { isVoter: false }, 1),
    logDirectories: [{ path: '/second', failure: new Error('EIO') }],
    security: securityOf(13, ['PLAINTEXT']),
    features: FAILING_FEATURES,
  })
  counters.set(COUNTER.damagedSegments, 1)
  counters.set(COUNTER.tooOldRequests, 1)
  counters.set(COUNTER.unreadBytes, 4096)
  return metrics.text()
}

test.runIf(hasPromtool)('every rule fires, and none on a healthy node', async () => {
  const healthy = await healthyNode()
  expect(await firingAlerts({ one: healthy }, { one: healthy })).toEqual([])
  const fired = [
    ...(await firingAlerts({ one: healthy, two: healthy }, { one: await faultyNode(), two: null })),
    ...(await firingAlerts({ one: healthy }, { one: await healthyNode({ isLeaderHeard: false }) })),
  ]
  expect(fired.map((alert) => alert.split(':')[0]).sort()).toEqual(ALERTS.toSorted())
  // A label that a summary uses and the series lacks would leave a gap in the text.
  expect(fired.filter((alert) => /: [ -]| {2}| [.-]|-[ .]|<no value>/.test(alert))).toEqual([])
})

test('each rule names the section of the manual that has its remedy', async () => {
  const sections = Array.from(rulesText.matchAll(/^ +manual: (.+)\.md#(.+)$/gm))
  expect(sections).toHaveLength(ALERTS.length)
  for (const [, page, anchor] of sections) {
    const text = await readFile(new URL(`../../${page}.md`, import.meta.url), 'utf8')
    expect(anchorsOf(text), page).toContain(anchor)
  }
})
