// Plays histories under faults, on every core, of a quorum, of replicated partitions, of transactions or of share
// groups:
//
//   npm run sim -- --seeds 100000                  this many, from seed 1 on
//   npm run sim -- --seed 4711                     that one again, exactly
//   npm run sim -- --seed 4711 --seeds 100         this many, from that one on
//   npm run sim -- --replication --seeds 1000      brokers that replicate partitions: the classes that decide, without
//                                                  disks
//   npm run sim -- --transactions --seeds 1000     coordinators, partitions and clients: the classes that decide,
//                                                  without disks
//   npm run sim -- --share --seeds 1000            share partitions, their coordinator and their workers
//   npm run sim -- --balance --seeds 1000          the balancer and its controller, with models of brokers
//   npm run sim -- --mirror --seeds 1000           a mirror partition until it is writable, with models of brokers
//   npm run sim -- --nodes --seeds 1000            whole nodes: with their disks, and with what they send encoded
//   npm run sim -- --cluster --seeds 1000          whole brokers: partitions that are replicated, and clients
//   npm run sim -- --damage --seeds 1000           the same, and one broker's disk damages its files
//   npm run sim -- --growth --seeds 1000           the same, and a topic grows while groups read it
//
// After Ctrl-C it reports how far it came. Exits with 1 if it found a violation.
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { playOnEveryCore, serveSeeds } from './every-core.ts'
import { KINDS, type Kind } from './kinds.ts'

/** A history without disks takes milliseconds, so a child gets this many at a time. */
const SEEDS_AT_ONCE = 50
const VIOLATIONS_SHOWN = 10

type Counts = Record<string, number>

interface Report {
  readonly sum: Counts
  readonly violations: readonly string[]
}

const kindFlags = Object.fromEntries(Object.keys(KINDS).map((name) => [name, { type: 'boolean' } as const]))
const { values } = parseArgs({
  options: { ...kindFlags, seed: { type: 'string' }, seeds: { type: 'string' }, workers: { type: 'string' } },
})
const kind: Kind = Object.entries(KINDS).find(([name]) => name in values)?.[1] ?? KINDS.quorum
const seedsAtOnce = kind.hasDisks ? 1 : SEEDS_AT_ONCE
const firstSeed = Number(values.seed ?? 1)

if (process.send !== undefined) serveSeeds((chunk) => playAll(firstSeed + chunk * seedsAtOnce, seedsAtOnce))
else if (values.seed !== undefined && values.seeds === undefined) printReport(1, await playAll(firstSeed, 1), true)
else await lead(Number(values.seeds ?? 1000))

async function playAll(first: number, count: number): Promise<Report> {
  const sum: Counts = {}
  const violations: string[] = []
  for (let seed = first; seed < first + count; seed++) {
    try {
      const outcome = await new kind.World(seed).run()
      for (const [name, value] of Object.entries(outcome)) sum[name] = (sum[name] ?? 0) + value
    } catch (error) {
      violations.push((error as Error).message)
    }
  }
  return { sum, violations }
}

async function lead(seeds: number): Promise<void> {
  const sum: Counts = {}
  const violations: string[] = []
  const workers = Number(values.workers ?? availableParallelism())
  const isDone = (chunk: number) => chunk * seedsAtOnce >= seeds
  const chunks = await playOnEveryCore<Report>({ program: import.meta.url, workers, first: 0, isDone }, (report) => {
    for (const [name, value] of Object.entries(report.sum)) sum[name] = (sum[name] ?? 0) + value
    for (const violation of report.violations) {
      if (violations.push(violation) <= VIOLATIONS_SHOWN) process.stdout.write(`${violation}\n`)
    }
  })
  printReport(chunks * seedsAtOnce, { sum, violations }, false)
}

/** The hash is printed only for a single history. */
function printReport(seeds: number, { sum, violations }: Report, isOne: boolean): void {
  const counts = Object.entries(sum).filter(([name]) => isOne || name !== 'hash')
  const lines = counts.map(([name, count]) => `${name.padEnd(16)} ${count}`)
  if (isOne) lines.push(...violations)
  process.stdout.write(`${lines.join('\n')}\n${seeds} seeds, ${violations.length} found something\n`)
  process.exitCode = violations.length === 0 ? 0 : 1
}
