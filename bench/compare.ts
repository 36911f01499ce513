// Compares millrace with its peers. Each row is a workload that all sides run in turn, A B C C B A.
//
//   npm run bench:compare -- --rows 1,6,23 [--pairs 5] [--peers kafka] [--settings tuned] [--directory=PATH] [--small]
//
//   --rows       numbers of bench/rows; by default all
//   --pairs      how many valid pairs to take
//   --peers      names of bench/peers; they share millrace's samples
//   --settings   names of settings, one comparison for each; a side that lacks a name uses `tuned`
//   --ours       the name of millrace's settings, if it differs from the peer's, such as two-shards
//   --variants   names of the rows' variants; by default all
//   --directory  where the data goes; by default the system's temporary directory
//   --disk       xfs or ext4: a new file system in a loop device, with its image in --directory; needs root
//   --disk-gb    the size of that file system; by default 12
//   --cap-mb     the MB that it may write in a second
//   --cap-writes the write operations that it may do in a second
//   --output     where results go; by default bench/results, and nowhere with --small
//   --again      repeats the kept result's load on new brokers, checks the prediction, and adds the pairs to that
//                result
//   --bytes      how much row 13 writes
//   --small      runs everything once and briefly, to see that it works
//
// A row that fails or has too few valid pairs does not stop the others. The exit code is then 1.
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { openDisk } from './compare/bench-disk.ts'
import { durabilityText } from './compare/durability.ts'
import { describeMachine, hasSourcesOf, type Machine } from './compare/machine.ts'
import { RESULTS } from './compare/page.ts'
import { SIDES, takePairs, type Values, validOf } from './compare/pairs.ts'
import type { Peer, Shape, Side } from './compare/peer.ts'
import { keepResult, printResult, printSample } from './compare/report.ts'
import { type Result, readResult, resultName, type VariantResult } from './compare/results.ts'
import { loadRows, type Row, Run, rowFor } from './compare/run.ts'
import { warmUp } from './compare/warm-up.ts'
import * as millrace from './peers/millrace.ts'

type Sides = [ours: Side, ...peers: Side[]]
type Shapes = Map<Side, Shape | undefined>

const { values: given } = parseArgs({
  options: {
    rows: { type: 'string' },
    pairs: { type: 'string' },
    peers: { type: 'string', default: 'kafka' },
    settings: { type: 'string', default: 'tuned' },
    ours: { type: 'string' },
    variants: { type: 'string' },
    directory: { type: 'string', default: tmpdir() },
    disk: { type: 'string' },
    'disk-gb': { type: 'string' },
    'cap-mb': { type: 'string' },
    'cap-writes': { type: 'string' },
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
const { directory, name: diskName } = openDisk({
  parent: given.directory,
  fileSystem: given.disk,
  gigabytes: positive('disk-gb'),
  megabytesPerSecond: positive('cap-mb'),
  writesPerSecond: positive('cap-writes'),
})
const machine = describeMachine(directory)

for (const [key, value] of Object.entries(machine)) console.log(`# ${key}: ${value}`)
const peers: Peer[] = await Promise.all(given.peers.split(',').map((name) => import(`./peers/${name}.ts`)))
for (const peer of peers) console.log(`# ${millrace.install()} against ${peer.install()}`)
for (const settings of given.settings.split(',')) await compareWith(settings)
process.exit()

function positive(flag: 'disk-gb' | 'cap-mb' | 'cap-writes'): number | undefined {
  const text = given[flag]
  if (text !== undefined && !/^[1-9]\d*$/.test(text)) throw new Error(`--${flag} must be a positive whole number`)
  return text === undefined ? undefined : Number(text)
}

async function compareWith(settings: string): Promise<void> {
  const known = (side: Peer) => (settings in side.settings ? settings : 'tuned')
  const sidesFor = (group: Row[]): Sides => [
    { peer: millrace, settings: group[0]!.settings ?? given.ours ?? known(millrace) },
    ...peers.map((peer) => ({ peer, settings: group[0]!.settings ?? known(peer) })),
  ]
  // Rows with the same nodes and settings share their servers, since a warm-up is long.
  const groups = new Map<string, Row[]>()
  for (const row of rows) {
    const key = `${row.nodes ?? 1} ${row.settings}`
    if (row.keepsServer) groups.set(key, [...(groups.get(key) ?? []), row])
    else await attempt(row, sidesFor([row]))
  }
  for (const group of groups.values()) await attemptAll(group, sidesFor(group))
}

async function attemptAll(group: Row[], sides: Sides): Promise<void> {
  const { number, nodes } = group[0]!
  try {
    for (const [index, side] of sides.entries()) {
      if (side.peer.startsForEachSample) continue
      const folder = join(directory, `${index}-${side.peer.name}-${side.settings}-${number}`)
      side.server = await side.peer.start({ directory: folder, settings: side.settings, nodes, isSmall })
      side.shown = side.server.settings
      await warmUpSide(side, group[0]!)
    }
    for (const row of group) await attempt(row, sides)
  } catch (error) {
    process.exitCode = 1
    console.error(`rows ${group.map((row) => row.number)} failed:`, error)
  } finally {
    for (const { server } of sides) await server?.kill()
  }
}

async function warmUpSide(side: Side, { nodes = 1 }: Row): Promise<void> {
  const { name, startMs, settings } = side.server!
  console.log(`# ${name} ready after ${(startMs / 1000).toFixed(1)} s: ${JSON.stringify(settings)}`)
  const startedAt = performance.now()
  await new Run({ row: { number: 0, nodes, sample: warmUp }, side, directory, isSmall }).sample()
  const took = (performance.now() - startedAt) / 1000
  console.log(`# ${name} warmed up for ${took.toFixed(0)} s`)
}

/** Results are kept after each variant, so a run that is cut short loses only one. */
async function attempt(row: Row, [ours, ...theirs]: Sides): Promise<void> {
  const names = theirs.map(({ peer, settings }) => `${peer.title}, ${settings}`).join('; ')
  console.log(`\n## ${row.number}: ${row.title} — ${names}; against millrace, ${ours.settings}`)
  try {
    const results = theirs.map((side): Result => {
      const described = describe(row, ours, side)
      const kept = given.again && readResult(output!, resultName(described))
      return kept ? { ...kept, machine: joinedMachine(kept.machine) } : { ...described, machine, variants: [] }
    })
    // Variants that share the row's shapes use the one that was best for the first of them.
    const shapes: Shapes = new Map()
    for (const variant of row.variants.filter((each) => given.variants?.split(',').includes(each) ?? true)) {
      const before = results.map(({ variants }) => variants.find((each) => each.variant === variant))
      const own = rowFor(row, variant)
      const measured = await measure(
        own,
        variant,
        [ours, ...theirs],
        own.shapes === row.shapes ? shapes : new Map(),
        before,
      )
      for (const [index, side] of theirs.entries())
        await add(results[index]!, describe(row, ours, side), measured[index]!)
    }
  } catch (error) {
    process.exitCode = 1
    console.error(`row ${row.number} failed:`, error)
  }
}

async function add(result: Result, described: ReturnType<typeof describe>, measured: VariantResult): Promise<void> {
  for (const which of SIDES) {
    if (given.again && JSON.stringify(result[which].settings) !== JSON.stringify(described[which].settings))
      throw new Error(`the kept result has other settings for ${result[which].title}`)
  }
  printResult({ ...result, variants: [measured] })
  if (validOf(measured.pairs).length === 0) return
  const byName = new Map([...result.variants, measured].map((each) => [each.variant, each]))
  Object.assign(result, described, { variants: [...byName.values()] })
  if (output) await keepResult(output, result)
}

/** Returns a result for each peer, which continues its kept one in `before`. */
async function measure(row: Row, variant: string, sides: Sides, shapes: Shapes, before: (VariantResult | undefined)[]) {
  const [ours, ...theirs] = sides
  const bytes = given.bytes === undefined ? undefined : Number(given.bytes)
  let limits: Values | undefined
  const sampleOf = (side: Side, shape?: Shape) =>
    new Run({ row, side, variant, shape, directory, isSmall, bytes, limits }).sample()
  const paces = new Map<Side, number>()
  for (const [index, side] of sides.entries()) {
    const known = (side === ours ? before[0]?.shapes.ours : before[index - 1]?.shapes.theirs) ?? shapes.get(side)
    const candidates = known ? [known] : (row.shapes ?? [])
    shapes.set(side, candidates[0])
    if (!row.keepsServer || row.skipsCalibration || isSmall) continue
    // Calibration also warms the side up. Its first load finds the broker cold, so that shape runs twice.
    for (const shape of candidates.length > 1 ? [candidates.at(-1), ...candidates] : candidates) {
      const pace = (await sampleOf(side, shape)).values[row.pace!]!
      if (pace <= (paces.get(side) ?? 0)) continue
      shapes.set(side, shape)
      paces.set(side, pace)
    }
  }
  const measures = row.measures!
  const sampler = (side: Side) => async () => {
    const startedAt = performance.now()
    const sample = await sampleOf(side, shapes.get(side))
    printSample(
      `${variant} ${side.peer.name}, in ${((performance.now() - startedAt) / 1000).toFixed(0)} s`,
      measures,
      sample,
    )
    return sample
  }
  const earlier = before.map((each) => each?.pairs ?? [])
  const all = await takePairs({
    pairs,
    pace: row.pace,
    ours: sampler(ours),
    peers: theirs.map((side, index) => ({
      run: (earlier[index]!.at(-1)?.run ?? 0) + 1,
      best: paces.get(side),
      sample: sampler(side),
    })),
    async beforeRound() {
      limits = await row.limits?.(directory, isSmall)
    },
  })
  if (all.some((taken) => validOf(taken.pairs).length < pairs)) process.exitCode = 1
  return theirs.map((side, index) => ({
    variant,
    measures,
    best: all[index]!.best,
    pairs: [...earlier[index]!, ...all[index]!.pairs],
    shapes: { ours: shapes.get(ours), theirs: shapes.get(side) },
    targets: (side.peer.name === 'kafka' && row.targets) || {},
  }))
}

function describe(row: Row, ours: Side, theirs: Side) {
  const { number, name, title, floor, floors, ceiling } = row
  const side = ({ peer, settings, shown = {} }: Side) => ({
    name: peer.name,
    title: peer.title,
    chosen: settings,
    settings: shown,
  })
  const durability = durabilityText(row, ours, theirs)
  return {
    row: { number, name, title, durability, floor, floors, ceiling },
    ...(diskName !== '' && { disk: diskName }),
    ours: side(ours),
    theirs: side(theirs),
  }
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
