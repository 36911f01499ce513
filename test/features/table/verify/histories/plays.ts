// Plays histories and has them judged: the product's must be linearizable, and a canary's must not be.
import { join } from 'node:path'
import { seededFractions } from '../../../../kit/random.ts'
import { Choices } from '../../../../verify/lib/choices.ts'
import { listed, secondsSince } from '../../../../verify/lib/parts.ts'
import type { TestNetwork } from '../../../../verify/lib/test-network.ts'
import type { Report } from '../../../../verify/lib/verify.ts'
import { CANARIES, type HistoryName, plant } from './canaries.ts'
import { DIRECTED } from './directed.ts'
import { chooseLeader, FAULTS } from './faults.ts'
import { leasesIn } from './lease-checks.ts'
import { isLease } from './lease-holder.ts'
import type { Operation } from './operations.ts'
import { verdictsOn } from './porcupine.ts'
import { contradictions } from './record-checks.ts'
import { Stage, startNodes } from './stage.ts'
import { Workload } from './workload.ts'

const PUTS_OF_CONTENTION = 400
/** A random history proves too little with fewer of these. */
const LEAST_COUNTS: readonly [kind: string, least: number, fits: (operation: Operation) => boolean][] = [
  ['reads', 300, ({ outcome }) => outcome === 'read'],
  ['stored puts with a condition', 150, (each) => isStoredPut(each) && each.lastOffset !== undefined],
  ['with an id', 200, (each) => isStoredPut(each) && each.id !== undefined],
  ['with neither', 100, (each) => isStoredPut(each) && each.id === undefined && each.lastOffset === undefined],
  ['with a ttl', 40, (each) => isStoredPut(each) && each.ttlMs !== undefined],
  ['deletions', 40, (each) => isStoredPut(each) && each.value === null],
  ['plain records', 100, ({ call, outcome }) => call === 'send' && outcome === 'stored'],
  ['conflicts', 100, ({ outcome }) => outcome === 'conflict'],
  ['duplicates', 100, ({ outcome }) => outcome === 'duplicate'],
  ['puts in doubt', 2, ({ call, outcome }) => call === 'put' && outcome === 'in-doubt'],
]
/** The leases prove too little with fewer of any kind of their records. */
const LEAST_LEASE_COUNT = 5

/** Each fault comes once, in the seed's order. The tables store `putCount` puts before each, and at the end. */
export async function playFaults(report: Report, network: TestNetwork, seed: number, putCount: number): Promise<void> {
  const choices = new Choices(seededFractions(seed))
  // The lanes draw as often as their calls end, so they have their own numbers.
  const ofLanes = new Choices(seededFractions(~seed))
  const stage = new Stage(network, await startNodes(report.directory, network), 'faults')
  const judged = await judge(stage, async () => {
    const workload = await Workload.start(stage, ofLanes)
    for (const names = Object.keys(FAULTS); names.length > 0;) {
      const name = names.splice(choices.below(names.length), 1)[0]!
      const node = await chooseLeader(stage, choices)
      await workload.untilStored(putCount)
      const startedMs = performance.now()
      await FAULTS[name]!({ stage, workload, choices, node })
      stage.healLinks()
      await stage.untilInSync()
      report.say(`${name}: node ${node}, ${secondsSince(startedMs)}`)
    }
    await workload.untilStored(putCount)
    await workload.stop()
  })

  const others = stage.history.filter(({ key }) => !isLease(key))
  const counts = LEAST_COUNTS.map(([kind, least, fits]) => ({ kind, least, count: others.filter(fits).length }))
  const summary = counts.map(({ kind, count }) => `${count} ${kind}`).join(', ')
  report.check(
    counts.every(({ count, least }) => count >= least),
    `the history has enough of each kind: ${summary}`,
  )
  const leaseCounts = Object.entries(judged.leases.counts)
  report.check(
    leaseCounts.every(([, count]) => count >= LEAST_LEASE_COUNT),
    `leases have expired and were taken over: ${leaseCounts.map(([kind, count]) => `${count} ${kind}`).join(', ')}`,
  )
  const acknowledgedCount = stage.history.filter(({ outcome }) => outcome === 'stored').length
  const failedCount = stage.history.filter(({ call, outcome }) => call !== 'read' && outcome === 'failed').length
  report.say(
    `${judged.recordCount - acknowledgedCount} records are of expiries or of writes in doubt, and ${failedCount} writes have failed`,
  )
  requireLinearizable(report, stage, judged)
}

/** Plays the directed ones of these histories on one cluster of the product. */
export async function playDirected(report: Report, network: TestNetwork, names: readonly string[]): Promise<void> {
  const cluster = await startNodes(report.directory, network)
  for (const [name, play] of Object.entries(DIRECTED)) {
    if (!names.includes(name)) continue
    const stage = new Stage(network, cluster, name)
    const judged = await judge(stage, () => play(stage))
    const last = stage.history.at(-1)!
    report.say(`${name}: the last ${last.call} ends as ${last.outcome}${'error' in last ? `: ${last.error}` : ''}`)
    requireLinearizable(report, stage, judged)
  }
}

export async function playCanary(
  report: Report,
  network: TestNetwork,
  name: string,
  histories: readonly HistoryName[],
  seed: number,
): Promise<void> {
  const release = join(report.directory, 'package')
  plant(name, release)
  const cluster = await startNodes(report.directory, network, release)
  for (const history of histories) {
    const stage = new Stage(network, cluster, history, release)
    const play = history === 'contention' ? () => contend(stage, seed) : () => DIRECTED[history](stage)
    const { verdicts, lines, leases } = await judge(stage, play)
    const illegal = Object.keys(verdicts).filter((key) => verdicts[key] === 'Illegal')
    report.check(illegal.length > 0, `Porcupine finds the bug in the history ${history}: ${JSON.stringify(verdicts)}`)
    if (CANARIES[name]!.breaksLeases)
      report.check(leases.breaches.length > 0, `the leases' records show it too: ${leases.breaches[0]}`)
    if (lines.length > 0) report.say(`${lines.length} contradictions with the topic, such as: ${lines[0]}`)
  }
}

async function contend(stage: Stage, seed: number): Promise<void> {
  const workload = await Workload.start(stage, new Choices(seededFractions(seed)))
  await workload.untilStored(PUTS_OF_CONTENTION)
  await workload.stop()
}

async function judge(stage: Stage, play: () => Promise<void>) {
  try {
    await play()
  } finally {
    stage.killClients()
    stage.healLinks()
  }
  await stage.untilInSync()
  const records = await stage.records()
  const verdicts = await verdictsOn(stage.history, records, stage.pathOf('json'))
  const leases = leasesIn(stage.history, records)
  return { verdicts, lines: contradictions(stage.history, records), leases, recordCount: records.length }
}

function requireLinearizable({ check }: Report, stage: Stage, judged: Awaited<ReturnType<typeof judge>>): void {
  const { verdicts, lines, leases, recordCount } = judged
  const { topic, history } = stage
  check(
    history.every(({ key }) => verdicts[key] === 'Ok'),
    `${topic}: Porcupine finds ${history.length} operations linearizable: ${JSON.stringify(verdicts)}`,
  )
  check(lines.length === 0, `${topic}: they agree with the topic's ${recordCount} records${listed(lines)}`)
  if (history.some(({ key }) => isLease(key)))
    check(leases.breaches.length === 0, `${topic}: no two holders of a lease overlap${listed(leases.breaches)}`)
}

function isStoredPut({ call, outcome }: Operation): boolean {
  return call === 'put' && outcome === 'stored'
}
