// Side by side with its peers: rows of workloads, each run in turn on both, A B B A, on this machine.
//
//   npm run bench:compare -- --rows 1,3,5 [--pairs 5] [--peers kafka] [--settings tuned] [--directory=PATH] [--small]
//
//   --rows       numbers of bench/rows; all, if not given
//   --pairs      that count, at least; a pair in which the peer stays behind its own best by a fifth does not
//   --peers      names of bench/peers
//   --settings   default, tuned: both sides' settings of that name, one comparison each; a side that does not know the name
//                is tuned (kafka knows zgc too, millrace os: page cache beside page cache); some rows insist on default
//   --ours       ours, if they shall have another name than the peer's: two-shards, for one
//   --variants   of the rows, by name; all, if not given
//   --directory  where the data goes; the system's temporary directory, if not given
//   --output     where results go: bench/results, and for --small nowhere
//   --again      the same load once more, of brokers started anew: is it where the results that are kept have it expected? Then
//                it joins them
//   --bytes      how much row 13 writes
//   --small      everything once and briefly: to see that it works, not what it measures
//
// A row that fails, or whose peer gives too few pairs, says so and does not end the others; then the exit code is 1.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { durabilityText } from './compare/durability.mjs'
import { describeMachine, isOfSameSources } from './compare/machine.mjs'
import { compare, latencies, mergedLatencies, takePairs } from './compare/pairs.mjs'
import { keepResult, keptResult, printResult, printSample, resultsFolder } from './compare/report.mjs'
import { Run, rowFor } from './compare/run.mjs'
import * as kafka from './peers/kafka.mjs'
import * as millrace from './peers/millrace.mjs'

const WARM_UP_BYTES = 1 << 30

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
if (given.again && given.small) throw new Error('--small measures nothing that is kept')
const isSmall = given.small
const pairs = Number(given.pairs ?? (isSmall ? 1 : 5))
const output = given.output ? resolve(given.output) : isSmall ? undefined : resultsFolder
const rows = await rowsOf(given.rows)
const directory = mkdtempSync(join(given.directory, 'millrace-compare-'))
const machine = describeMachine(directory)
let hasFailed = false

console.log(
  Object.entries(machine)
    .map(([key, value]) => `# ${key}: ${value}`)
    .join('\n'),
)
// Also when it is interrupted; servers that are being killed may still write.
process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
for (const peerName of given.peers.split(',')) {
  const peer = await import(`./peers/${peerName}.mjs`)
  console.log(`# ${millrace.install()} beside ${peer.install()}`)
  for (const settings of given.settings.split(',')) await compareWith(peer, settings)
}
process.exit(hasFailed ? 1 : 0)

async function compareWith(peer, settings) {
  const wanted = rows.filter(({ number }) => peer.rows?.includes(number) ?? true)
  for (const { number } of rows.filter((row) => !wanted.includes(row))) {
    console.log(`# row ${number} is not for ${peer.title}: its module says why`)
  }
  const ours = { peer: millrace, settings: given.ours ?? (settings in millrace.settings ? settings : 'tuned') }
  const theirs = { peer, settings: settings in peer.settings ? settings : 'tuned' }
  for (const row of wanted.filter((each) => !each.keepsServer)) {
    const own = row.settings === undefined ? {} : { settings: row.settings }
    await attempt(row, { ours: { ...ours, ...own }, theirs: { ...theirs, ...own } })
  }
  for (const group of groupsOf(wanted.filter((each) => each.keepsServer))) {
    const [{ settings: own }] = group
    const chosen = own === undefined ? {} : { settings: own }
    await attemptAll(group, { ours: { ...ours, ...chosen }, theirs: { ...theirs, ...chosen } })
  }
}

/** Rows that share their servers: of as many nodes, with the same settings. One that fills its servers has them for itself. */
function groupsOf(rows) {
  const groups = new Map()
  for (const row of rows) {
    const key = row.fill === undefined ? `${row.nodes ?? 1} ${row.settings}` : row
    groups.set(key, [...(groups.get(key) ?? []), row])
  }
  return groups.values()
}

/** Rows whose servers are started once for all of them, for a warm-up is long; each is warm when it is first measured. */
async function attemptAll(rows, { ours, theirs }) {
  const [{ number, nodes = 1, fill }] = rows
  const servers = []
  try {
    for (const side of [ours, theirs]) {
      const folder = join(directory, `${side.peer.name}-${side.settings}-${number}`)
      side.server = await side.peer.start({ directory: folder, settings: side.settings, nodes, isSmall })
      servers.push(side.server)
      side.shown = side.server.settings
      await prepare(side, fill)
    }
    for (const row of rows) await attempt(row, { ours, theirs })
  } catch (error) {
    hasFailed = true
    console.error(`rows ${rows.map((row) => row.number)} failed: ${error.stack}`)
  } finally {
    for (const server of servers) await server.kill()
  }
}

/** Fills the server once, if the row does that; else warms it up for so long as the peer needs, and one round at least. */
async function prepare(side, fill) {
  const seconds = isSmall || fill !== undefined ? 0 : side.peer.warmUpSeconds
  console.log(
    `# ${side.server.name} ready after ${(side.server.startMs / 1000).toFixed(1)} s: ${JSON.stringify(side.shown)}`,
  )
  const row = { number: 0, sample: fill ?? warmUpSample }
  const startedAt = performance.now()
  do await new Run({ row, side, directory, isSmall }).sample()
  while (performance.now() < startedAt + seconds * 1000)
  const took = (performance.now() - startedAt) / 1000
  console.log(`# ${side.server.name} ${fill === undefined ? 'warmed up' : 'filled'} for ${took.toFixed(0)} s`)
}

/** Big batches in and out, then many small requests. */
async function warmUpSample(run) {
  const topic = await run.topic({ partitions: 4 })
  const small = { connections: 100, inflight: 1, acks: 1, records: 1, recordBytes: 100, seconds: run.size(5, 0.5) }
  if (!run.side.peer.speaksKafka) {
    await run.load('connections', { topic, partitions: 4, ...small })
    return { values: {} }
  }
  const bytesMax = run.size(WARM_UP_BYTES, WARM_UP_BYTES / 16)
  const shared = { topic, partitions: 4, connections: 4 }
  await run.load('produce', { ...shared, inflight: 4, acks: 1, records: 128, recordBytes: 1000, bytesMax })
  await run.load('fetch', { ...shared, maxBytes: 1 << 20, bytesMax })
  await run.load('connections', { ...shared, ...small })
  return { values: {} }
}

async function attempt(row, sides) {
  console.log(
    `\n## ${row.number}: ${row.title} — ${sides.theirs.peer.title}, ${sides.theirs.settings}${besideText(sides)}`,
  )
  try {
    const result = await measure(row, sides)
    printResult(result)
    if (result.variants.some(({ isComplete }) => !isComplete)) hasFailed = true
    // A variant of which no pair counts would be missing from what is kept.
    const isEmpty = result.variants.some(({ measures }) => measures.length === 0)
    if (output !== undefined && !isEmpty) await keepResult(output, result)
  } catch (error) {
    hasFailed = true
    console.error(`row ${row.number} failed: ${error.stack}`)
  }
}

function besideText({ ours, theirs }) {
  return ours.settings === theirs.settings ? '' : `, beside ${ours.settings}`
}

async function measure(whole, sides) {
  const variants = []
  const wanted = given.variants?.split(',')
  const kept = given.again ? keptOf(whole, sides) : null
  let shapes = {}
  const described = given.again ? joinedMachine(kept.machine) : machine
  for (const variant of whole.variants) {
    const row = rowFor(whole, variant)
    const before = kept?.variants.find((each) => each.variant === variant)
    if (wanted !== undefined && !wanted.includes(variant)) {
      if (before !== undefined) variants.push(before)
      continue
    }
    // Variants without shapes of their own share the one that the first of them found best.
    shapes = { ...(row.shapes === whole.shapes && shapes), ...before?.shapes }
    let best
    for (const which of ['ours', 'theirs']) {
      const found = await calibrate(row, variant, shapes[which] ? [shapes[which]] : row.shapes, sides, which)
      shapes[which] = found.shape
      if (which === 'theirs') best = found.best
    }
    const taken = await takePairs({
      run: (before?.pairs.at(-1).run ?? 0) + 1,
      pairs,
      pace: row.pace,
      best,
      sample: (which) => sampleOf(row, variant, shapes[which], sides, which),
      onSample: (which, sample) => printSample(row, which === 'ours' ? sides.ours : sides.theirs, variant, sample),
    })
    const isComplete = taken.pairs.filter((pair) => !pair.isVoid).length >= pairs
    let latency = latencies(taken.pairs)
    if (before !== undefined) {
      for (const side of ['ours', 'theirs']) checkSettings(kept[side], sides[side])
      taken.pairs.unshift(...before.pairs)
      latency = mergedLatencies(before.latency, latency)
    }
    // Ratios are set against Kafka; beside others they say nothing.
    const targets = sides.theirs.peer === kafka ? row.targets : {}
    const measures = compare(row.measures, targets, taken.pairs)
    variants.push({ variant, shapes: { ...shapes }, ...taken, isComplete, measures, latency })
  }
  const { number, name, title, durability, floor, floors, target, ceiling } = whole
  const side = ({ peer, settings, shown }) => ({
    name: peer.name,
    title: peer.title,
    chosen: settings,
    settings: shown,
  })
  return {
    row: { number, name, title, durability: durabilityText(durability, sides), floor, floors, target, ceiling },
    machine: described,
    isSmall,
    ours: side(sides.ours),
    theirs: side(sides.theirs),
    variants,
  }
}

/** A second run asks the same question only with the same load. */
function keptOf(row, { ours, theirs }) {
  const names = { ours: { chosen: ours.settings }, theirs: { name: theirs.peer.name, chosen: theirs.settings } }
  return keptResult(output, { row, ...names })
}

function checkSettings(before, { shown }) {
  if (JSON.stringify(before.settings) === JSON.stringify(shown)) return
  throw new Error(`what is kept was measured with other settings of ${before.title}`)
}

/** Of both runs, which are of one machine and of the same broker. */
function joinedMachine(before) {
  const last = before.commit.split('; ').at(-1)
  if (!isOfSameSources(last)) throw new Error(`what is kept was measured with other sources: those of ${last}`)
  const { commit, date, ...same } = machine
  for (const [key, value] of Object.entries(same)) {
    if (before[key] !== value) throw new Error(`what is kept was measured with another ${key}: ${before[key]}`)
  }
  return { ...same, commit: joined(before.commit, commit), date: joined(before.date, date) }
}

function joined(before, now) {
  return before.split('; ').includes(now) ? before : `${before}; ${now}`
}

/** Which of these shapes of load suits a side best, and how fast it goes then; after it the side is warm for this load. */
async function calibrate(row, variant, shapes, sides, which) {
  if (shapes === undefined || !row.keepsServer || isSmall) return { shape: shapes?.[0] }
  let found
  // The first load that a broker has of its kind finds it cold.
  for (const shape of shapes.length > 1 ? [shapes.at(-1), ...shapes] : shapes) {
    const { values } = await sampleOf(row, variant, shape, sides, which)
    const pace = values[row.pace]
    if (found === undefined || pace > found.best) found = { shape, best: pace }
  }
  return found
}

async function sampleOf(row, variant, shape, sides, which) {
  const side = sides[which]
  const bytes = given.bytes === undefined ? undefined : Number(given.bytes)
  return await new Run({ row, side, variant, shape, directory, isSmall, bytes }).sample()
}

async function rowsOf(numbers) {
  const files = readdirSync(new URL('./rows', import.meta.url)).sort()
  const all = await Promise.all(files.map(async (file) => (await import(`./rows/${file}`)).default))
  if (numbers === undefined) return all
  const wanted = numbers.split(',').map(Number)
  for (const number of wanted) {
    if (!all.some((row) => row.number === number)) {
      throw new Error(`there is no row ${number}; there are ${all.map((row) => row.number)}`)
    }
  }
  return all.filter(({ number }) => wanted.includes(number))
}
