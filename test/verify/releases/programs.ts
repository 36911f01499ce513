// Do the programs of the last release run on this build? Its tests of the engine, the embedded broker and the examples
// run against this package, its command runs against this broker, and the command lines of its tests run against this
// command.
import { copyFileSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { SCRATCH_PREFIX } from '../../../src/base/lib/scratch-paths.ts'
import { type Environment, run } from '../../kit/run.ts'
import { installRelease, LAST_RELEASE, unpackRelease } from '../lib/releases.ts'
import { type Report, ROOT } from '../lib/verify.ts'

/** These tests of a release load the built package. All else in them is the release's code, including its command. */
const PROGRAM_TESTS = [
  'embedded-broker',
  ...['engine', 'hosts', 'pino', 'processes'].map((name) => `engine/${name}.test`),
  ...['cluster', 'group', 'remote'].map((name) => `cli/${name}`),
  'examples/vitest',
]
/** These tests run command lines and compare the output. */
const COMMAND_TESTS = ['cli/group', 'cli/remote']

/** The release's tests take the changelog's steps, as its users do. */
const EDITS: [path: string, before: RegExp, after: string][] = [
  // The directory of a broker in memory has another name, which no program knows.
  ['server/broker/embedded-broker.test.ts', /`\^millrace-/, `\`^${SCRATCH_PREFIX}`],
  // This build's broker takes this build's form of the settings, which no program sees.
  ['kit/test-broker.ts', /\.\.\/\.\.\/src(?=\/base\/config\/settings\.ts)/, join(ROOT, 'src')],
  // The pino transport stores a long line in parts.
  ['apps/engine/pino.test.ts', /const tooLong = .*?\n {4}\]\)/s, 'records.length = 1000'],
  // A reset changes all offsets or none, so it names only those that it can change.
  [
    'apps/cli/group.test.ts',
    /expect\(await millrace\('group reset-offsets born --topic orders --topic lost.*?\n {2}\]\)/s,
    "await millrace('group reset-offsets born --topic orders:1 --shift-by 1')",
  ],
]

interface TestResults {
  testResults: { assertionResults: { status: string; fullName: string; failureMessages: string[] }[] }[]
}

export async function checkPrograms(report: Report): Promise<void> {
  const folder = join(report.directory, 'tests')
  unpackRelease(LAST_RELEASE.commit, folder)
  copyFileSync(join(ROOT, 'package.json'), join(folder, 'package.json'))
  for (const name of ['dist', 'build']) symlinkSync(join(ROOT, name), join(folder, name))
  symlinkSync(join(installRelease(LAST_RELEASE.commit), 'node_modules'), join(folder, 'node_modules'))
  for (const [path, before, after] of EDITS) edit(join(folder, 'test', path), before, after)
  await checkTests("tests of its users' programs", folder, PROGRAM_TESTS, {}, report)

  copyFileSync(join(import.meta.dirname, 'command.mjs'), join(folder, 'test/apps/cli/millrace.ts'))
  const env = { MILLRACE_TESTS_COMMAND: join(ROOT, 'dist/cli/millrace.js') }
  await checkTests('tests of its command lines', folder, COMMAND_TESTS, env, report)
}

function edit(path: string, before: RegExp, after: string): void {
  const text = readFileSync(path, 'utf8')
  if (!before.test(text)) throw new Error(`${path} does not have ${before}`)
  writeFileSync(path, text.replace(before, after))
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
