// Compares millrace with its peers. Each row is a workload that both sides run in turn, A B B A.
//
//   npm run bench:compare -- --rows 1,3,5 [--pairs 5] [--peers kafka] [--settings tuned] [--directory=PATH] [--small]
//
//   --rows       numbers of bench/rows; by default all
//   --pairs      how many valid pairs to take
//   --peers      names of bench/peers
//   --settings   names of settings, one comparison for each; a side that lacks a name uses `tuned`
//   --ours       the name of millrace's settings, if it differs from the peer's, such as two-shards
//   --variants   names of the rows' variants; by default all
//   --directory  where the data goes; by default the system's temporary directory
//   --output     where results go; by default bench/results, and nowhere with --small
//   --again      repeats the kept result's load on new brokers, checks the prediction, and adds the pairs to that result
//   --bytes      how much row 13 writes
//   --small      runs everything once and briefly, to see that it works
//
// A row that fails or has too few valid pairs does not stop the others. The exit code is then 1.
import { rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { temporaryDirectory } from '../test/kit/directories.ts'
import { durabilityText } from './compare/durability.ts'
import { describeMachine, hasSourcesOf, type Machine } from './compare/machine.ts'
import { RESULTS } from './compare/page.ts'
import { SIDES, takePairs, validOf, type Which } from './compare/pairs.ts'
import type { Peer, Shape, Side } from './compare/peer.ts'
import { keepResult, printResult, printSample } from './compare/report.ts'
import { type Result, readResult, resultName, type VariantResult } from './compare/results.ts'
import { loadRows, type Row, Run, rowFor } from './compare/run.ts'
import { warmUp } from './compare/warm-up.ts'
import * as millrace from './peers/millrace.ts'

type Sides = Record<Which, Side>

const { values: given } = parseArgs({
  options: {
    rows: { type: 'string' },
    pairs: { type: 'string' },
    peers: { type: 'string', default: 'kafka' },
    settings: { type: 'string', default: 'tuned' },
    ours: { type: 'string' },
    variants: { type: 'string' },
    directory: { type: 'string', default: tmpdir() },
    output: { type: 'string' },
    bytes: { type: 'string' },
    again: { type: 'boolean', default: false },
    small: { type: 'boolean', default: false },
  },
})
if (given.again && given.small) throw new Error('--again cannot add the samples of --small to a kept result')
const isSmall = given.small
const pairs = Number(given.pairs ?? (isSmall ? 1 : 5))
const output = given.output ? resolve(given.output) : isSmall ? undefined : RESULTS
const rows = await rowsOf(given.rows)
const directory = temporaryDirectory('compare', given.directory)
const machine = describeMachine(directory)

for (const [key, value] of Object.entries(machine)) console.log(`# ${key}: ${value}`)
// The retries are for servers that still write while they are being killed.
process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
for (const peerName of given.peers.split(',')) {
  const peer: Peer = await import(`./peers/${peerName}.ts`)
  console.log(`# ${millrace.install()} against ${peer.install()}`)
  for (const settings of given.settings.split(',')) await compareWith(peer, settings)
}
process.exit()

async function compareWith(peer: Peer, settings: string): Promise<void> {
  const known = (side: Peer) => (settings in side.settings ? settings : 'tuned')
  const sidesFor = (row: Row): Sides => ({
    ours: { peer: millrace, settings: row.settings ?? given.ours ?? known(millrace) },
    theirs: { peer, settings: row.settings ?? known(peer) },
  })
  // Rows with the same nodes and settings share their servers, since a warm-up is long. A row that fills them has its own.
  const groups = new Map<string | Row, Row[]>()
  for (const row of rows) {
    const key = row.fill === undefined ? `${row.nodes ?? 1} ${row.settings}` : row
    if (peer.rows?.includes(row.number) === false) console.log(`# ${peer.title} cannot run row ${row.number}`)
    else if (row.keepsServer) groups.set(key, [...(groups.get(key) ?? []), row])
    else await attempt(row, sidesFor(row))
  }
  for (const group of groups.values()) await attemptAll(group, sidesFor(group[0]!))
}

async function attemptAll(group: Row[], sides: Sides): Promise<void> {
  const { number, nodes } = group[0]!
  try {
    for (const side of Object.values(sides)) {
      const folder = join(directory, `${side.peer.name}-${side.settings}-${number}`)
      side.server = await side.peer.start({ directory: folder, settings: side.settings, nodes, isSmall })
      side.shown = side.server.settings
      await prepare(side, group[0]!)
    }
    for (const row of group) await attempt(row, sides)
  } catch (error) {
    process.exitCode = 1
    console.error(`rows ${group.map((row) => row.number)} failed:`, error)
  } finally {
    for (const { server } of Object.values(sides)) await server?.kill()
  }
}

/** Fills the server once, or else warms it up. */
async function prepare(side: Side, { fill, nodes = 1 }: Row): Promise<void> {
  const { name, startMs, settings } = side.server!
  console.log(`# ${name} ready after ${(startMs / 1000).toFixed(1)} s: ${JSON.stringify(settings)}`)
  const startedAt = performance.now()
  await new Run({ row: { number: 0, nodes, sample: fill ?? warmUp }, side, directory, isSmall }).sample()
  const took = (performance.now() - startedAt) / 1000
  console.log(`# ${name} ${fill === undefined ? 'warmed up' : 'filled'} for ${took.toFixed(0)} s`)
}

async function attempt(row: Row, sides: Sides): Promise<void> {
  const { ours, theirs } = sides
  const beside = ours.settings === theirs.settings ? '' : `, against millrace ${ours.settings}`
  console.log(`\n## ${row.number}: ${row.title} — ${theirs.peer.title}, ${theirs.settings}${beside}`)
  try {
    const result = await measure(row, sides)
    printResult(result)
    if (output && result.variants.every((each) => validOf(each.pairs).length > 0)) await keepResult(output, result)
  } catch (error) {
    process.exitCode = 1
    console.error(`row ${row.number} failed:`, error)
  }
}

async function measure(whole: Row, sides: Sides): Promise<Result> {
  const kept = given.again ? readResult(output!, resultName(describe(whole, sides))) : null
  const described = kept ? joinedMachine(kept.machine) : machine
  const variants: VariantResult[] = []
  let shapes: VariantResult['shapes'] = {}
  for (const variant of whole.variants) {
    const row = rowFor(whole, variant)
    const before = kept?.variants.find((each) => each.variant === variant)
    if (given.variants?.split(',').includes(variant) === false) {
      if (before) variants.push(before)
      continue
    }
    // Variants that share the row's shapes use the one that was best for the first of them.
    shapes = { ...(row.shapes === whole.shapes && shapes), ...before?.shapes }
    const sampleOf = (which: Which, shape?: Shape) => {
      const bytes = given.bytes === undefined ? undefined : Number(given.bytes)
      return new Run({ row, side: sides[which], variant, shape, directory, isSmall, bytes }).sample()
    }
    const paces: { [which in Which]?: number } = {}
    for (const which of SIDES) {
      const candidates = shapes[which] ? [shapes[which]] : (row.shapes ?? [])
      shapes[which] = candidates[0]
      if (!row.keepsServer || isSmall) continue
      // Calibration also warms the side up. Its first load finds the broker cold, so that shape runs twice.
      for (const shape of candidates.length > 1 ? [candidates.at(-1), ...candidates] : candidates) {
        const pace = (await sampleOf(which, shape)).values[row.pace!]!
        if (paces[which] === undefined || pace > paces[which]) [shapes[which], paces[which]] = [shape, pace]
      }
    }
    const measures = row.measures!
    const taken = await takePairs({
      ...{ run: (before?.pairs.at(-1)?.run ?? 0) + 1, pairs, pace: row.pace, best: paces.theirs },
      async sample(which) {
        const sample = await sampleOf(which, shapes[which])
        printSample(`${variant} ${sides[which].peer.name}`, measures, sample)
        return sample
      },
    })
    if (validOf(taken.pairs).length < pairs) process.exitCode = 1
    for (const which of SIDES) {
      if (kept && before && JSON.stringify(kept[which].settings) !== JSON.stringify(sides[which].shown))
        throw new Error(`the kept result has other settings for ${kept[which].title}`)
    }
    const targets = (sides.theirs.peer.name === 'kafka' && row.targets) || {}
    variants.push({
      variant,
      shapes,
      measures,
      targets,
      best: taken.best,
      pairs: [...(before?.pairs ?? []), ...taken.pairs],
    })
  }
  return { ...describe(whole, sides), machine: described, variants }
}

function describe(row: Row, { ours, theirs }: Sides) {
  const { number, name, title, floor, floors, ceiling } = row
  const side = ({ peer, settings, shown = {} }: Side) => ({
    name: peer.name,
    title: peer.title,
    chosen: settings,
    settings: shown,
  })
  const durability = durabilityText(row, ours, theirs)
  return { row: { number, name, title, durability, floor, floors, ceiling }, ours: side(ours), theirs: side(theirs) }
}

/** Describes both runs. Throws unless they have the same machine and the same sources. */
function joinedMachine(before: Machine): Machine {
  const last = before.commit.split('; ').at(-1)!
  if (!hasSourcesOf(last)) throw new Error(`the kept result was measured with other sources: those of ${last}`)
  const { commit, date, ...same } = machine
  for (const key of Object.keys(same) as (keyof typeof same)[]) {
    if (before[key] !== same[key]) throw new Error(`the kept result was measured with another ${key}: ${before[key]}`)
  }
  const joined = (earlier: string, now: string) => (earlier.split('; ').includes(now) ? earlier : `${earlier}; ${now}`)
  return { ...same, commit: joined(before.commit, commit), date: joined(before.date, date) }
}

async function rowsOf(numbers: string | undefined): Promise<Row[]> {
  const all = await loadRows()
  const known = all.map((row) => row.number)
  const wanted = numbers?.split(',').map(Number) ?? known
  const unknown = wanted.find((number) => !known.includes(number))
  if (unknown !== undefined) throw new Error(`there is no row ${unknown}; there are ${known}`)
  return all.filter(({ number }) => wanted.includes(number))
}
