// This benchmark measures what values with a schema cost.
//
//   node bench/schemas.ts [--only client|tools] [--formats avro,protobuf,json]
//     [--shapes small-flat,small-nested,large-flat,large-nested] [--samples 3] [--seconds 0.3]
//     [--before DIR] [--no-peer] [--small] [--keep]
//
// The part `client` compares the Node client with @platformatic/kafka and the fastest library of each format.
// The part `tools` compares the command, the console's search and the broker's validation with the same work without a
// schema. It takes the nested shapes, unless --shapes names others.
// With --before, another built checkout takes its turns too.
// A sample has as many records as fit into --seconds, so a slow build hardly makes the run longer. The warm-up, and a
// sample of a command, take four times as long. The brokers' directories are in memory, and need some GB.
// A command's figure is the difference between a long run and a short one. It is steadier with more --seconds.
import { basename, join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { removeDirectory, temporaryDirectory } from '../test/kit/directories.ts'
import { describeMachine } from './compare/machine.ts'
import { keepPage, machineLines, say } from './compare/page.ts'
import { Build, PARTITIONS } from './schemas/build.ts'
import { compareClients } from './schemas/client.ts'
import { FORMATS, type Format } from './schemas/formats.ts'
import { SHAPES, type Shape } from './schemas/shapes.ts'
import { compareTools } from './schemas/tools.ts'

const WARM_UP_FACTOR = 4

const { values: given } = parseArgs({
  allowNegative: true,
  options: {
    only: { type: 'string' },
    formats: { type: 'string' },
    shapes: { type: 'string' },
    samples: { type: 'string' },
    seconds: { type: 'string' },
    before: { type: 'string' },
    peer: { type: 'boolean', default: true },
    small: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
  },
})
const parts = chosen('only', ['client', 'tools'])
const formats = chosen('formats', Object.keys(FORMATS) as Format[])
const shapes = chosen('shapes', Object.keys(SHAPES) as Shape[])
const toolShapes = given.shapes === undefined ? shapes.filter((shape) => shape.endsWith('nested')) : shapes
const samples = Number(given.samples ?? (given.small ? 1 : 3))
const seconds = Number(given.seconds ?? (given.small ? 0.02 : 0.3))
if (!(samples >= 1 && seconds > 0)) throw new Error('--samples and --seconds take positive numbers')
const pace = { samples, seconds, warmUpSeconds: seconds * WARM_UP_FACTOR }
const before = given.before === undefined ? null : resolve(given.before)
const directory = temporaryDirectory('schemas', '/dev/shm')
const started: Build[] = []

try {
  say(
    '# Values with a schema\n',
    `${PARTITIONS} partitions, on Node ${process.versions.node}. Samples: ${samples}, of about ${seconds} s.`,
    'A figure is the median with its range, and a ratio is the median of the ratios within a round.\n',
    ...machineLines(describeMachine(directory)),
    ...(before === null ? [] : [`- before: ${basename(before)}`]),
  )
  const now = await start(resolve(import.meta.dirname, '..'))
  if (parts.includes('client')) await compareClients(now, casesOf(shapes), { pace, before, hasPeer: given.peer })
  if (parts.includes('tools')) {
    const earlier = before === null ? [] : [await start(before)]
    await compareTools([now, ...earlier], casesOf(toolShapes), pace, directory)
  }
  if (given.keep) keepPage('schemas')
} finally {
  for (const build of started) await build.close()
  await removeDirectory(directory)
}

async function start(release: string): Promise<Build> {
  const build = await Build.start(release, join(directory, `broker-${started.length}`))
  started.push(build)
  return build
}

function casesOf(some: readonly Shape[]) {
  return formats.flatMap((format) => some.map((shape) => ({ format, shape })))
}

function chosen<Name extends string>(option: 'only' | 'formats' | 'shapes', all: Name[]): Name[] {
  const names = (given[option]?.split(',') ?? all) as Name[]
  const unknown = names.find((name) => !all.includes(name))
  if (unknown !== undefined) throw new Error(`--${option} takes ${all.join(', ')}, and not '${unknown}'`)
  return names
}
