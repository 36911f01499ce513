// The part `tools`: what a schema adds to the command, to the console's search, and to the broker's validation.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { removeDirectory } from '../../test/kit/directories.ts'
import { compressed } from '../compare/everyday.ts'
import { say, tableHead, tableRow } from '../compare/page.ts'
import { searching, taking } from './broker-work.ts'
import { type Build, batchesOf, type Case } from './build.ts'
import { consuming, producing } from './commands.ts'
import { type Contender, cellsOf, type Pace, takeTurns } from './turns.ts'
import { linesOf, meanBytes } from './values.ts'

/** Each run of a command is a new process, whose start varies. So its samples are this many times as long. */
const COMMAND_FACTOR = 4
const LOADS = {
  'batches of 16 KB': (values: Buffer[]) => batchesOf(values),
  'lone records': (values: Buffer[]) => batchesOf(values, 1),
  'lz4 batches': (values: Buffer[]) =>
    batchesOf(values).map(({ bytes, records }) => ({ bytes: compressed(bytes, 'lz4'), records })),
}

/** The first is this build, and a second one is the earlier build. */
type Builds = readonly [Build, ...Build[]]
type Make = (build: Build, hasSchema: boolean) => Contender | Promise<Contender>

export async function compareTools(builds: Builds, cases: readonly Case[], pace: Pace, directory: string) {
  const heads = ['with a schema', 'without', 'with / without', ...(builds.length > 1 ? ['before', 'now / before'] : [])]
  const commandPace = { ...pace, seconds: pace.seconds * COMMAND_FACTOR, warmUpSeconds: 0 }
  const inputs = join(directory, 'inputs')
  say(
    '\n## The command and the console\n',
    "CPU in µs for a record: of the command less that of a short run, and for a search of the broker's process.\n",
    tableHead('format', 'shape', 'work', ...heads),
  )
  for (const of of cases) {
    const lines = linesOf(of.format, of.shape)
    const framed = await framedBy(builds, of)
    const row = async (work: string, rowPace: Pace, make: Make) =>
      say(tableRow(of.format, of.shape, work, ...(await compare(builds, of, rowPace, make))))
    const reading =
      (read: typeof consuming): Make =>
      (build, hasSchema) =>
        hasSchema ? read(build, of, framed.get(build)!) : read(build, null, lines)
    mkdirSync(inputs)
    await row('produce', commandPace, (build, hasSchema) =>
      producing(build, hasSchema ? of : null, lines, join(inputs, `${builds.indexOf(build)}-${hasSchema}`)),
    )
    await removeDirectory(inputs)
    await row('consume', commandPace, reading(consuming))
    await row('search', pace, reading(searching))
  }

  // The broker checks only a record's id, so one case stands for all.
  const of = cases[0]!
  const framed = await framedBy(builds, of)
  say(
    '\n## Validation in the broker\n',
    `CPU of the broker's process, in µs for a record of ${meanBytes(framed.get(builds[0])!)} bytes`,
    `(${of.format}, ${of.shape}). Both topics get the same records, and the one without a schema does not validate.\n`,
    tableHead('load', ...heads),
  )
  for (const [load, batchesFor] of Object.entries(LOADS)) {
    const make: Make = (build, isValidated) => taking(build, of, isValidated, batchesFor(framed.get(build)!))
    say(tableRow(load, ...(await compare(builds, of, pace, make))))
  }
}

/** The earlier build runs only with the schema, which is all that its ratio needs. */
async function compare(builds: Builds, { format, shape }: Case, pace: Pace, make: Make): Promise<string[]> {
  const [now, ...earlier] = builds
  const contenders = [await make(now, true), await make(now, false)]
  for (const build of earlier) contenders.push(await make(build, true))
  const samples = await takeTurns(contenders, pace, meanBytes(linesOf(format, shape)))
  for (const build of builds) await build.deleteTopics()
  return cellsOf(samples)
}

/** Each registry gives a schema an id of its own. */
async function framedBy(builds: Builds, of: Case): Promise<Map<Build, Buffer[]>> {
  return new Map(await Promise.all(builds.map(async (build) => [build, await build.framed(of)] as const)))
}
