// Is this build compatible with earlier releases? Each listed release writes data and ends by a clean stop or by kill
// -9. This build must find all of it, and write more. Then the release's tests of the engine, the embedded broker and
// the examples run against this package, its command runs against this broker, and the command lines of its tests run
// against this command. A release without tiered storage must refuse a directory with evicted segments. The
// table of capabilities must be right about each release, and about Apache Kafka.
//
//   npm run verify -- releases [--release COMMIT] [--only data] [--small]     needs a clone with its history, a JDK,
//     and Maven once
//
// With `--small` each release ends in only one of the two ways, and only two files of the last release's tests run.
// `--only data` checks only that this build finds what the releases have stored.
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { alterTopic, Client } from '../kit/client.ts'
import { kafkaClassPath, kafkaCommand } from '../kit/kafka.ts'
import { type Environment, run, runToEnd } from '../kit/run.ts'
import { fill, OFTEN, offsetOf, read, TIERED, untilEvicted } from '../kit/tiered-topic.ts'
import { until } from '../kit/until.ts'
import { append, createTopic, initProducerId, recordBatch } from './lib/records.ts'
import { installRelease, RELEASES, releaseOf, unpackRelease } from './lib/releases.ts'
import { type Report, ROOT, requirePrograms, verify } from './lib/verify.ts'
import { checkAcceptedLoss } from './releases/accepted-loss.ts'
import { checkBypass } from './releases/bypass.ts'
import { checkCapabilities, checkKafkaCapabilities } from './releases/capabilities.ts'
import { checkFeatures } from './releases/features.ts'
import { checkGrowth } from './releases/growth.ts'
import { checkRuinedMetadata } from './releases/ruined-metadata.ts'

const CONTENTS = join(ROOT, 'test/verify/data-directory/Contents.java')
const ENGINE = join(ROOT, 'test/verify/releases/engine.mjs')
const COMMAND = join(ROOT, 'test/verify/releases/command.mjs')
/** These tests of a release load the built package. All else in them is the release's code, including its command. */
const PROGRAM_TESTS = [
  'embedded-broker',
  ...['engine', 'hosts', 'pino', 'processes'].map((name) => `engine/${name}.test`),
  ...['cluster', 'group', 'remote'].map((name) => `cli/${name}`),
  'examples/vitest',
]
/** These tests run command lines and compare the output. */
const COMMAND_TESTS = ['cli/group', 'cli/remote']
const LAST_TO_RUIN_METADATA = releaseOf('8825654b').commit
const ENDS = ['stop', 'kill'] as const
type End = (typeof ENDS)[number]

interface TestResults {
  testResults: { assertionResults: { status: string; fullName: string; failureMessages: string[] }[] }[]
}

const OPTIONS = { only: { type: 'string' }, release: { type: 'string' } } as const

await verify('releases', OPTIONS, async ({ small, only, ...flags }, report) => {
  if (only !== undefined && only !== 'data') throw new Error('the only part with a name is data')
  const goesOn = only === undefined
  requirePrograms('javac')
  await runToEnd(['javac', '-nowarn', '-cp', kafkaClassPath(), '-d', report.directory, CONTENTS])
  for (const { version, format, commit } of flags.release === undefined ? RELEASES : [releaseOf(flags.release)]) {
    report.say(`format ${format}: ${commit}`)
    const release = installRelease(commit)
    const folderOf = (name: string) => join(report.directory, `${commit.slice(0, 8)}-${name}`)
    // Recovery after a kill reads the most, so the last release always ends that way.
    const age = RELEASES.length - 1 - RELEASES.indexOf(releaseOf(commit))
    for (const end of small ? ([age % 2 === 0 ? 'kill' : 'stop'] as const) : ENDS) {
      await checkBroker(release, folderOf(end), end, goesOn, report)
      await checkEngine(release, folderOf(`engine-${end}`), end, report)
      if (format >= 3) await checkFeatures(release, folderOf(`features-${end}`), end, report)
      if (format >= 5) await checkGrowth(release, folderOf(`growth-${end}`), end, report)
      if (format >= 5) await checkAcceptedLoss(release, folderOf(`loss-${end}`), end, report)
    }
    // Format 4 is the last in which nothing says where such a log ends, so its recovery is a case of its own.
    if (format === 4 || (format >= 3 && goesOn)) await checkBypass(release, folderOf('bypass'), report)
    if (commit === LAST_TO_RUIN_METADATA) await checkRuinedMetadata(release, folderOf('ruined'), report)
    if (!goesOn) continue
    // Format 1 had no clusters, and so no private tags.
    if (format > 1) await checkCapabilities(release, version, folderOf('capabilities'), report)
    if (format === 2) for (const end of ENDS) await checkDowngrade(release, folderOf(`tiered-${end}`), end, report)
    if (!small || age === 0) await checkPrograms(format, commit, small, report)
  }
  if (goesOn) await checkKafkaCapabilities(join(report.directory, 'kafka'), report)
})

async function checkPrograms(format: number, commit: string, small: boolean, report: Report): Promise<void> {
  const folder = join(report.directory, `${format}-tests`)
  unpackRelease(commit, folder)
  copyFileSync(join(ROOT, 'package.json'), join(folder, 'package.json'))
  for (const name of ['dist', 'build', 'node_modules']) symlinkSync(join(ROOT, name), join(folder, name))
  if (format === 1) followPinoExport(folder)
  await checkTests("tests of its users' programs", folder, small ? ['embedded-broker'] : PROGRAM_TESTS, {}, report)

  const helper = join(folder, format < 5 ? 'test/cli/millrace.ts' : 'test/apps/cli/millrace.ts')
  copyFileSync(COMMAND, helper)
  const env = { MILLRACE_TESTS_FORMAT: `${format}`, MILLRACE_TESTS_COMMAND: join(ROOT, 'dist/cli/millrace.js') }
  await checkTests('tests of its command lines', folder, small ? ['cli/remote'] : COMMAND_TESTS, env, report)
  rmSync(folder, { recursive: true })
}

/** A test of the first release names the file behind `millrace/pino`, where a user's program names the export. */
function followPinoExport(folder: string): void {
  const logger = join(folder, 'test/engine/logger.mjs')
  writeFileSync(logger, readFileSync(logger, 'utf8').replace('dist/engine/pino.js', 'dist/esm/pino.js'))
}

/** With `goesOn` this build then writes more, and is killed. */
async function checkBroker(
  release: string,
  directory: string,
  end: End,
  goesOn: boolean,
  report: Report,
): Promise<void> {
  const contents = async ({ port }: BrokerProcess, task: 'fill' | 'read', ...parameters: string[]) => {
    const command = kafkaCommand('Contents', [task, `127.0.0.1:${port}`, ...parameters], { classes: report.directory })
    return runToEnd(command, { timeoutSeconds: 180 })
  }
  const earlier = await startBroker({ directory, shards: 2, release })
  await contents(earlier, 'fill', '1')
  await fillOsTopic(earlier)
  const written = await contents(earlier, 'read')
  await earlier[end]()
  const current = await startBroker({ directory, shards: 2 })
  compare(`a broker's data after a ${end}`, written, await contents(current, 'read'), report)
  if (!goesOn) return current.kill()
  await contents(current, 'fill', '2')
  const extended = await contents(current, 'read')
  await current.kill()
  const restarted = await startBroker({ directory, shards: 2 })
  compare('what this build has added, after a kill', extended, await contents(restarted, 'read'), report)
  await restarted.stop()
}

async function checkDowngrade(release: string, directory: string, end: End, { check }: Report): Promise<void> {
  mkdirSync(`${directory}-tier`)
  const start = () =>
    startBroker({ directory, shards: 2, settings: { ...OFTEN, 'millrace.tier.url': `file://${directory}-tier` } })
  let current = await start()
  let client = await Client.connect(current.port)
  await createTopic(client, 'events', 1, TIERED)
  await fill(client, 0, 250)
  await untilEvicted(client, 200)
  await current[end]()
  const refusal = await startBroker({ directory, shards: 2, release }).then(
    (earlier) => earlier.kill().then(() => 'it has started'),
    ({ message }: Error) => message,
  )
  const reason = /version 3|entry of kind 8/.exec(refusal)?.[0]
  check(reason !== undefined, `it refuses evicted segments after a ${end}: ${reason ?? refusal}`)
  current = await start()
  client = await Client.connect(current.port)
  check((await read(client)).length === 250, 'this build still has every record')
  await alterTopic(client, 'events', { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })
  await until(() => !existsSync(join(directory, 'events-0/millrace.tier')))
  await current.stop()
  // Both checkpoint slots have to be written again.
  await (await start()).stop()
  await (await start()).stop()
  const earlier = await startBroker({ directory, shards: 2, release })
  check((await offsetOf(await Client.connect(earlier.port), -2)) === 200, 'it starts once tiering is switched off')
  await earlier.stop()
}

/** With millrace.durability=os, acknowledged records survive the end of the process. */
async function fillOsTopic({ port }: BrokerProcess): Promise<void> {
  const client = await Client.connect(port)
  await createTopic(client, 'page-cache', 3, { 'millrace.durability': 'os', 'segment.bytes': 1 << 20 })
  const producer = await initProducerId(client)
  for (let i = 0; i < 3000; i++) {
    const values = Array.from({ length: 10 }, (_, record) => `${i} ${record} ${'x'.repeat(i % 500)}`)
    const batch = recordBatch(values, { ...producer, baseSequence: Math.floor(i / 3) * values.length })
    await append(client, 'page-cache', [[i % 3, batch]])
  }
  client.close()
}

async function checkEngine(release: string, data: string, end: End, report: Report): Promise<void> {
  const command = (root: string, ...task: string[]) => [
    process.execPath,
    ENGINE,
    join(root, 'dist/index.js'),
    data,
    ...task,
  ]
  const { stdout: written } = await run(command(release, 'write', end))
  compare(`an engine's data after a ${end}`, written, await runToEnd(command(ROOT, 'read')), report)
}

async function checkTests(subject: string, cwd: string, names: string[], env: Environment, { check, say }: Report) {
  const output = join(cwd, 'results.json')
  rmSync(output, { force: true })
  const flags = ['--testTimeout=120000', '--hookTimeout=120000', '--reporter=json', `--outputFile=${output}`]
  const command = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', ...flags]
  await run([...command, ...names], { cwd, env, timeoutSeconds: 900 })
  const { testResults }: TestResults = JSON.parse(readFileSync(output, 'utf8'))
  const results = testResults.flatMap(({ assertionResults }) => assertionResults)
  const failed = results.filter(({ status }) => status === 'failed')
  const hasEveryFileRun = testResults.every(({ assertionResults }) => assertionResults.length > 0)
  check(hasEveryFileRun && results.length > 0 && failed.length === 0, `${results.length} ${subject} pass`)
  for (const { fullName, failureMessages } of failed) say(`  ${fullName}: ${failureMessages[0]}`)
}

function compare(subject: string, expectedText: string, foundText: string, { check, say }: Report): void {
  const expected = expectedText.trim().split('\n')
  const found = foundText.trim().split('\n')
  const missing = expected.filter((line) => !found.includes(line))
  check(missing.length === 0 && found.length === expected.length, `${subject}: ${expected.length} lines are the same`)
  for (const line of missing.slice(0, 10)) say(`  missing: ${line}`)
}
