// Shows what the changes since an earlier build cost or gain. Both builds run at once, and take short turns with each
// load, so that the machine's drift reaches them alike. The earlier one runs twice, which shows the noise that is left.
//
//   npm run bench:before -- COMMIT|FOLDER [--loads java,light] [--nodes 3] [--rounds 24] [--small]
//
//   --loads      variants of compare/everyday.ts, compaction, compaction-lz4, compaction-zstd, or all
//   --nodes      1, 3 or 1,3; by default both, and 1 with --loads
//   --rounds     how many turns each server gets with a load; a compaction counts for four
//   --seconds    the length of a turn
//   --warm-up    the seconds for which an open loop runs before its turns; a closed one takes half for each server,
//                and three nodes get twice as long
//   --records    how many records a compaction reads; the full size is 3000000
//   --settings   the name of settings in peers/millrace.ts, for both builds
//   --ours       the same, for this build only
//   --set        key=value, a further setting for both builds; it can be repeated
//   --set-ours   the same, for this build only
//   --directory  where the data goes; by default the system's temporary directory
//   --small      runs each load once and briefly, to see that it works
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { builtFolder } from './before/builds.ts'
import { Contender } from './before/contender.ts'
import { figuresOf, type Three } from './before/figures.ts'
import { loadsFor, type Outcome, takeTurns } from './before/turns.ts'
import { openDisk } from './compare/bench-disk.ts'
import { FULL_RECORDS } from './compare/compaction.ts'
import { describeMachine } from './compare/machine.ts'
import { machineLines, say, tableHead, tableRow } from './compare/page.ts'
import { digits } from './compare/statistics.ts'
import { settings as namedSettings } from './peers/millrace.ts'

/** The keys are numbers of nodes. */
const USUAL_LOADS: Readonly<Record<string, readonly string[]>> = {
  1: ['java', 'java-idempotent', 'large', 'single', 'light', 'steady', 'compaction', 'compaction-lz4'],
  3: ['java', 'light'],
}
/** With these sizes the usual loads take about five minutes on two cores. */
const USUAL_SIZES = { rounds: 6, seconds: 0.6, 'warm-up': 5, records: 450_000 }
const SMALL_SIZES = { rounds: 1, seconds: 0.1, 'warm-up': 0.1, records: 10_000 }

// Until the servers start, every error is about the command line, and needs no stack.
process.on('uncaughtException', refuse)

const { values: given, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    loads: { type: 'string' },
    nodes: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    records: { type: 'string' },
    settings: { type: 'string', default: 'default' },
    ours: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
    'set-ours': { type: 'string', multiple: true, default: [] },
    directory: { type: 'string', default: tmpdir() },
    small: { type: 'boolean', default: false },
  },
})
if (positionals.length !== 1) throw new Error('name one commit, or the folder of a built checkout, to compare with')
const sizes = {
  rounds: sizeOf('rounds'),
  turnSeconds: sizeOf('seconds'),
  warmUpSeconds: sizeOf('warm-up'),
  compactedRecords: Math.ceil(sizeOf('records')),
}
if (sizes.compactedRecords < 2 || sizes.compactedRecords > FULL_RECORDS)
  throw new Error(`--records must be from 2 to ${FULL_RECORDS}`)
const loadsByNodes = chosenLoads()
const theirs = settingsOf(given.settings, given.set)
const ours = settingsOf(given.ours ?? given.settings, [...given.set, ...given['set-ours']])
const release = builtFolder(positionals[0]!)
const { directory } = openDisk({ parent: given.directory })
process.off('uncaughtException', refuse)

const startedAt = performance.now()
say(
  `# This build against ${positionals[0]}\n`,
  ...machineLines(describeMachine(directory)),
  `- before: ${release}, ${JSON.stringify(theirs)}`,
  `- now: ${JSON.stringify(ours)}`,
  `- sizes: ${JSON.stringify(sizes)}`,
  '\nThe ratio is now / before. The noise is the same ratio for a second server of the earlier build.\n',
  tableHead('nodes', 'load', 'measure', 'before', 'now', 'ratio', 'noise'),
)
for (const [nodes, loads] of loadsByNodes) await compareOn(nodes, loads)
say(`\nThis took ${Math.round((performance.now() - startedAt) / 1000)} s.`)
process.exit()

function refuse({ message }: Error): never {
  console.error(`bench:before: ${message}`)
  process.exit(2)
}

async function compareOn(nodes: number, loads: readonly string[]): Promise<void> {
  const folderOf = (name: string) => join(directory, `${name}-${nodes}`)
  const contenders: Three<Contender> = await Promise.all([
    Contender.start({ ...theirs, nodes, directory: folderOf('before') }, release),
    Contender.start({ ...ours, nodes, directory: folderOf('now') }),
    Contender.start({ ...theirs, nodes, directory: folderOf('again') }, release),
  ])
  // The compilers of three nodes share the cores.
  const warmUpSeconds = sizes.warmUpSeconds * (nodes === 1 ? 1 : 2)
  for (const load of loads)
    print(nodes, load, await takeTurns(load, contenders, { ...sizes, warmUpSeconds, nodes, directory }))
  await Promise.all(contenders.map(({ server }) => server.kill()))
}

function print(nodes: number, load: string, { measures, rounds }: Outcome): void {
  for (const measure of measures) {
    const { before, now, ratio, noise } = figuresOf(measure, rounds)
    const values = [before, now].map((value) => digits(value).padStart(9))
    say(tableRow(nodes, load.padEnd(15), measure.title.padEnd(25), ...values, ratio.toFixed(2), noise.toFixed(2)))
  }
}

function sizeOf(flag: keyof typeof USUAL_SIZES): number {
  const size = Number(given[flag] ?? (given.small ? SMALL_SIZES : USUAL_SIZES)[flag])
  if (!(size > 0 && Number.isFinite(size))) throw new Error(`--${flag} must be a positive number`)
  return size
}

function chosenLoads(): [nodes: number, loads: readonly string[]][] {
  const counts = (given.nodes ?? (given.loads === undefined ? '1,3' : '1')).split(',')
  return [...new Set(counts)].map((count) => {
    if (!Object.hasOwn(USUAL_LOADS, count)) throw new Error('--nodes is 1, 3 or 1,3')
    const known = loadsFor(Number(count))
    const loads = given.loads === 'all' ? known : (given.loads?.split(',') ?? USUAL_LOADS[count]!)
    const unknown = loads.find((load) => !known.includes(load))
    if (unknown !== undefined) throw new Error(`there is no load ${unknown} with --nodes ${count}; there are ${known}`)
    return [Number(count), loads]
  })
}

function settingsOf(name: string, properties: readonly string[]) {
  const names = Object.keys(namedSettings)
  if (!names.includes(name)) throw new Error(`there are no settings ${name}; there are ${names}`)
  const entries = properties.map((property) => {
    const equals = property.indexOf('=')
    if (equals < 1) throw new Error(`the setting ${property} is not key=value`)
    return [property.slice(0, equals), property.slice(equals + 1)] as const
  })
  return { settings: name, overrides: Object.fromEntries(entries) }
}
