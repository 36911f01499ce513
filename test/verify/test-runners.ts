// Does an in-memory broker work in every common test runner? In each, a consumer group of kafkajs must get its first
// message promptly, and a test that throws before closing its broker must not keep the runner from exiting. In Jest and
// vitest, kafkajs and librdkafka must survive a killed leader of a `Cluster`. Fifty clusters in one process must start
// promptly, and not make it grow.
//
//   npm run verify -- test-runners [--small]
//
// The package is copied into node_modules, as npm installs it, because runners treat a linked package as source code.
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installClient } from '../../scripts/clients/lib/client.ts'
import { CONFLUENT_VERSION } from '../../scripts/clients/lib/librdkafka.ts'
import { npmPackages } from '../../scripts/clients/lib/node-programs.ts'
import { cached } from '../kit/cache.ts'
import { run, runToEnd } from '../kit/run.ts'
import { installRelease, LAST_RELEASE } from './lib/releases.ts'
import { ROOT, verify } from './lib/verify.ts'

const IMPORTS = `import * as millrace from 'millrace'
import kafkajs from 'kafkajs'
import { firstMessage } from "./first-message.cjs"
`
const REQUIRES = `const millrace = require('millrace')
const kafkajs = require('kafkajs')
const { firstMessage } = require('./first-message.cjs')
`
const PASSING_TEST = `test('a group gets its first message', () => firstMessage(millrace, kafkajs), 30_000)`
const FAILING_TEST = `test('a test fails before it closes its broker', async () => {
  await millrace.Broker.start({ memory: true })
  throw new Error('a deliberate failure')
})`

const CLUSTER_TEST = `for (const isConfluent of [false, true]) {
  const library = isConfluent ? require('@confluentinc/kafka-javascript').KafkaJS : kafkajs
  test('clients survive', () => require('./killed-leader.cjs').killedLeader(millrace, library, isConfluent), 90_000)
}`
const REQUIRE = `import { createRequire } from 'node:module'\nconst require = createRequire(import.meta.url)\n`
const CLUSTER_RUNNERS = ['jest-require', 'vitest-forks']
const READY_MS_MAX = 1500
/** On a machine that is too slow for that, a start may take this many times as long as the last release's. */
const SLOWDOWN_MAX = 1.25
/** The allocator keeps some of what ended threads have freed. */
const GROWTH_MAX = 1.25

const JEST = 'node_modules/jest/bin/jest.js'
/** Each has a name, the extension and the first lines of its test file, and the arguments for Node.js. */
const RUNNERS: (readonly [string, string, string, string[]])[] = [
  ['jest-import', 'mjs', IMPORTS, ['--experimental-vm-modules', JEST]],
  ['jest-require', 'cjs', REQUIRES, [JEST]],
  ...['threads', 'forks', 'vmThreads', 'vmForks'].map((pool): [string, string, string, string[]] => [
    `vitest-${pool}`,
    'mjs',
    `import { test } from 'vitest'\n${IMPORTS}`,
    ['node_modules/vitest/vitest.mjs', 'run', `--pool=${pool}`],
  ]),
  ['node-import', 'mjs', `import test from 'node:test'\n${IMPORTS}`, ['--test']],
  ['node-require', 'cjs', `const test = require('node:test')\n${REQUIRES}`, ['--test']],
]

await verify('test-runners', {}, async ({ small }, { directory, say, check }) => {
  await installClient('confluent-javascript')
  createProject(directory)
  const before = memoryDirectories()
  for (const [name, extension, head, parameters] of small ? RUNNERS.filter((_, i) => i % 3 === 0) : RUNNERS) {
    const runTest = async (kind: string, test: string) => {
      const file = `${name}-${kind}.test.${extension}`
      writeFileSync(join(directory, file), head + test)
      const { code, stdout, stderr } = await run([process.execPath, ...parameters, file], { cwd: directory })
      return { code, output: stdout + stderr }
    }
    const passing = await runTest('passing', PASSING_TEST)
    check(passing.code === 0, `${name}: ${/first message: .*/.exec(passing.output)?.[0] ?? 'no message'}`)
    if (passing.code !== 0) say(passing.output)
    const failing = await runTest('failing', FAILING_TEST)
    const hasFailed = failing.code === 1 && failing.output.includes('a deliberate failure')
    check(hasFailed, `${name}: exits after a test that left its broker open`)
    if (!hasFailed) say(failing.output)
    if (!CLUSTER_RUNNERS.includes(name)) continue
    const { code, output } = await runTest('cluster', `${extension === 'mjs' ? REQUIRE : ''}${CLUSTER_TEST}`)
    const times = [...output.matchAll(/cluster ready: (\d+ ms)/g)].map(([, time]) => time).join(' and ')
    check(
      code === 0,
      `${name}: kafkajs and librdkafka survive a killed leader and get an injected error; ready in ${times}`,
    )
    if (code !== 0) say(output)
  }
  const count = small ? 10 : 50
  const { medianMs, held } = await startClusters(directory, count)
  const releaseMs = (await startClusters(createReleaseProject(directory), count)).medianMs
  check(
    medianMs < Math.max(READY_MS_MAX, releaseMs * SLOWDOWN_MAX),
    `${count} clusters of three are ready in ${medianMs} ms (median), and those of the last release in ${releaseMs} ms`,
  )
  const [early, last] = held
  for (const name of ['rss', 'heapUsed', 'threads', 'descriptors'])
    check(
      last[name] <= early[name] * (early[name] > 1e6 ? GROWTH_MAX : 1),
      `${name}: ${early[name]} after five of them, ${last[name]} after all`,
    )
  // Some runners kill their workers, or keep the exit event from tests. The next broker then removes what was left.
  const left = memoryDirectories().filter(
    (name) => !before.includes(name) && !existsSync(`/proc/${name.split('-')[2]}`),
  )
  check(left.length === 0, `nothing is left in memory ${left}`.trim())
})

async function startClusters(project: string, count: number) {
  const command = [process.execPath, '--expose-gc', 'fifty-clusters.mjs', `${count}`]
  const { startsMs, held } = JSON.parse(await runToEnd(command, { cwd: project, timeoutSeconds: 300 }))
  return { medianMs: startsMs.sort((a: number, b: number) => a - b)[count / 2] as number, held }
}

/** Returns a project in which `millrace` is the last release. */
function createReleaseProject(directory: string): string {
  const project = join(directory, 'release')
  mkdirSync(join(project, 'node_modules'), { recursive: true })
  symlinkSync(installRelease(LAST_RELEASE.commit), join(project, 'node_modules/millrace'))
  cpSync(join(directory, 'fifty-clusters.mjs'), join(project, 'fifty-clusters.mjs'))
  return project
}

/** The name of an in-memory broker's directory has its pid. */
function memoryDirectories(): string[] {
  return readdirSync('/dev/shm').filter((name) => /^millrace-scratch-/.test(name))
}

function createProject(directory: string): void {
  const modules = join(directory, 'node_modules')
  mkdirSync(modules)
  for (const part of ['dist', 'package.json', 'build/Release/millrace.node'])
    cpSync(join(ROOT, part), join(modules, 'millrace', part), { recursive: true })
  const packages = npmPackages('test-runners-1', { jest: '30.5.2', kafkajs: '2.2.4' })
  for (const name of ['jest', 'kafkajs']) symlinkSync(join(packages, 'node_modules', name), join(modules, name))
  for (const name of readdirSync(join(ROOT, 'node_modules')))
    if (!existsSync(join(modules, name))) symlinkSync(join(ROOT, 'node_modules', name), join(modules, name))
  const jest = { testMatch: ['**/*.test.?js'], transform: {}, testEnvironment: 'node' }
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ private: true, jest }))
  writeFileSync(join(directory, 'vitest.config.mjs'), "export default { test: { include: ['*.test.mjs'] } }\n")
  cpSync(new URL('./test-runners', import.meta.url), directory, { recursive: true })
  const confluent = join(
    cached(`confluent-kafka-javascript-${CONFLUENT_VERSION}`, () => undefined),
    'node_modules/@confluentinc',
  )
  symlinkSync(confluent, join(modules, '@confluentinc'))
}
