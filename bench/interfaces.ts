// This benchmark measures what millrace's interfaces cost, beside the tools that people would use in their place.
//
//   node bench/interfaces.ts [--only starts,lines,sends] [--seed 1] [--samples 5] [--rows PATTERN]
//     [--before DIR] [--small] [--keep]
//
// The part `starts` compares starts with a bare Node and with release 0.6.0, `lines` compares `millrace produce` and
// `millrace consume` with kcat, and `sends` the Node client with @platformatic/kafka.
// The seed chooses the inputs. --rows keeps the rows whose names match, such as 'consume small'.
// With --before, another built checkout takes its turns too. The broker's directory is in memory, and needs 1 GB.
import { basename, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { removeDirectory, temporaryDirectory } from '../test/kit/directories.ts'
import { describeMachine } from './compare/machine.ts'
import { keepPage, machineLines, say } from './compare/page.ts'
import { compareLines } from './interfaces/lines.ts'
import { compareSends } from './interfaces/sends.ts'
import { compareStarts } from './interfaces/starts.ts'

const PARTS = { starts: compareStarts, lines: compareLines, sends: compareSends }

const { values: given } = parseArgs({
  options: {
    only: { type: 'string' },
    seed: { type: 'string', default: '1' },
    samples: { type: 'string' },
    rows: { type: 'string', default: '' },
    before: { type: 'string' },
    small: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
  },
})
const names = given.only?.split(',') ?? Object.keys(PARTS)
const unknown = names.find((name) => !Object.hasOwn(PARTS, name))
if (unknown !== undefined) throw new Error(`--only takes ${Object.keys(PARTS).join(', ')}, and not '${unknown}'`)
const seed = Number(given.seed)
const samples = Number(given.samples ?? (given.small ? 1 : 5))
if (!(Number.isInteger(seed) && samples >= 1)) throw new Error('--seed takes an integer, and --samples a positive one')
const before = given.before === undefined ? null : resolve(given.before)
const directory = temporaryDirectory('interfaces', '/dev/shm')

try {
  say(
    '# Interfaces\n',
    `On Node ${process.versions.node}. Seed: ${seed}. Samples: ${samples}.`,
    'A figure is the median with its range, and a ratio is the median of the ratios within a round.\n',
    ...machineLines(describeMachine(directory)),
    ...(before === null ? [] : [`- before: ${basename(before)}`]),
  )
  const options = { seed, samples, before, directory, rows: new RegExp(given.rows), isSmall: given.small }
  for (const name of names) await PARTS[name as keyof typeof PARTS](options)
  if (given.keep) keepPage('interfaces')
} finally {
  await removeDirectory(directory)
}
