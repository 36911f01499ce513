// The loads of bench/before.ts, and the rounds in which three servers take turns with one of them.
import { COMPACTED_TOPIC, dirtyLog, measureCompaction } from '../compare/compaction.ts'
import { EVERYDAY, generatorLoadOf, topicFor } from '../compare/everyday.ts'
import { type LoadSummary, runLoad } from '../compare/load.ts'
import type { Contender } from './contender.ts'
import { CPU_MEASURES, type Measure, OPEN_LOOP_MEASURES, type Three, TRAFFIC_MEASURES, type Turn } from './figures.ts'

/** In six rounds each server has each place twice, and follows each of the others. */
const ORDERS = [
  [0, 1, 2],
  [1, 2, 0],
  [2, 0, 1],
  [2, 1, 0],
  [1, 0, 2],
  [0, 2, 1],
] as const

/** These two bound a server's disk space, with all replicas. A default run on two cores seldom reaches them. */
const TOPIC_BYTES_MAX = 3e9
const TURN_BYTES_MAX = 1e9
/** The first requests of new connections are slow, and would be the p99 of a short open loop. */
const LEAD_IN_SECONDS = 0.04
/** A compaction takes about as long as this many turns of traffic. */
const TURNS_PER_COMPACTION = 4

const COMPACTIONS: Readonly<Record<string, string>> = {
  compaction: 'none',
  'compaction-lz4': 'lz4',
  'compaction-zstd': 'zstd',
}

export interface Plan {
  readonly nodes: number
  readonly rounds: number
  readonly turnSeconds: number
  readonly warmUpSeconds: number
  readonly compactedRecords: number
  /** Files that all servers share go here. */
  readonly directory: string
}

export interface Outcome {
  readonly measures: readonly Measure[]
  readonly rounds: readonly Three<Turn>[]
}

/** Each replica compacts by itself, so a cluster would show nothing new. */
export function loadsFor(nodes: number): string[] {
  return [...Object.keys(EVERYDAY), ...(nodes === 1 ? Object.keys(COMPACTIONS) : [])]
}

export async function takeTurns(name: string, contenders: Three<Contender>, plan: Plan): Promise<Outcome> {
  const codec = COMPACTIONS[name]
  const outcome = await (codec === undefined
    ? takeTrafficTurns(name as keyof typeof EVERYDAY, contenders, plan)
    : takeCompactionTurns(codec, contenders, plan))
  await Promise.all(contenders.map((each) => each.removeTopic()))
  return outcome
}

async function takeTrafficTurns(name: keyof typeof EVERYDAY, contenders: Three<Contender>, plan: Plan) {
  const { load, shapes } = EVERYDAY[name]
  const { mode, options } = generatorLoadOf(load, plan.directory)
  const isOpenLoop = load.rate !== undefined
  const writtenBytes = new Map<Contender, number>()

  async function replaceTopics(): Promise<void> {
    await Promise.all(contenders.map((each) => each.replaceTopic(topicFor(load, plan.nodes))))
    writtenBytes.clear()
  }

  async function send(to: Contender, times: Record<string, number>): Promise<LoadSummary> {
    const bytesMax = Math.floor(TURN_BYTES_MAX / plan.nodes)
    const sent = await runLoad(to.server, mode, { topic: to.topic, ...options, ...shapes[0], ...times, bytesMax })
    writtenBytes.set(to, (writtenBytes.get(to) ?? 0) + sent.bytes * plan.nodes)
    return sent
  }

  async function turn(of: Contender): Promise<Turn> {
    const warmup = isOpenLoop ? LEAD_IN_SECONDS : 0
    let sent!: LoadSummary
    const cost = await of.charge(async () => {
      sent = await send(of, { seconds: plan.turnSeconds, warmup })
    })
    const records = sent.records + warmup * (load.rate ?? 0)
    return { ...cost, records, recordsPerSecond: sent.records / sent.seconds, latencies: sent.buckets! }
  }

  await replaceTopics()
  if (isOpenLoop) {
    // All warm up at once, which gives the compilers three times as many requests.
    await Promise.all(contenders.map((each) => send(each, { seconds: plan.warmUpSeconds, drain: 0 })))
  } else {
    // A server chooses how it writes by the pace that it sees of its disk, so it must have the disk to itself.
    for (const each of contenders) await send(each, { seconds: plan.warmUpSeconds / 2, drain: 0 })
  }

  const rounds: Three<Turn>[] = []
  while (rounds.length < plan.rounds) {
    const needsYoungTopic = load.warmUpSeconds === 0
    if (needsYoungTopic || Math.max(...writtenBytes.values()) > TOPIC_BYTES_MAX) await replaceTopics()
    contenders[0].sync()
    const before = contenders.map((each) => each.cpuSeconds())
    const turns = await takeRound(rounds.length, contenders, turn)
    const withRound = (side: 0 | 1 | 2) => ({
      ...turns[side],
      roundSeconds: contenders[side].cpuSeconds() - before[side]!,
    })
    rounds.push([withRound(0), withRound(1), withRound(2)])
  }
  return { measures: isOpenLoop ? OPEN_LOOP_MEASURES : TRAFFIC_MEASURES, rounds }
}

async function takeCompactionTurns(codec: string, contenders: Three<Contender>, plan: Plan) {
  const log = dirtyLog(plan.compactedRecords, codec)

  async function turn(of: Contender): Promise<Turn> {
    const cost = await measureCompaction(of.server, of.topic, log, (compact) => {
      of.sync()
      return of.charge(compact)
    })
    return { ...cost, records: log.records }
  }

  const rounds: Three<Turn>[] = []
  while (rounds.length < plan.rounds / TURNS_PER_COMPACTION) {
    await Promise.all(contenders.map((each) => each.replaceTopic(COMPACTED_TOPIC)))
    rounds.push(await takeRound(rounds.length, contenders, turn))
  }
  return { measures: CPU_MEASURES, rounds }
}

async function takeRound(
  number: number,
  contenders: Three<Contender>,
  turn: (of: Contender) => Promise<Turn>,
): Promise<Three<Turn>> {
  const turns: Turn[] = []
  for (const side of ORDERS[number % ORDERS.length]!) turns[side] = await turn(contenders[side])
  return [turns[0]!, turns[1]!, turns[2]!]
}
