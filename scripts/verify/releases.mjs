// Does what earlier releases left still work? Each listed release writes data, and ends by a clean stop or by kill -9: this one
// must find all of it, and write more. Then the release's own tests of the engine, the embedded broker and the examples run against
// this package; its command against this broker; and what its tests type, against this command.
//
//   node scripts/verify/releases.mjs [--keep]     needs a clone with its history, a JDK, and Maven once
import { copyFileSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { startBroker } from './lib/broker.mjs'
import { Client, createTopic, initProducerId, produce, recordBatch } from './lib/client.mjs'
import { kafkaClassPath } from './lib/kafka.mjs'
import { run, runToEnd } from './lib/process.mjs'
import { installRelease, RELEASES, unpackRelease } from './lib/releases.mjs'
import { verify } from './lib/verify.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const CONTENTS = fileURLToPath(new URL('./data-directory/Contents.java', import.meta.url))
const ENGINE = fileURLToPath(new URL('./releases/engine.mjs', import.meta.url))
const COMMAND = fileURLToPath(new URL('./releases/command.mjs', import.meta.url))
/** Tests of a release that load the built package. The rest of them is the release's own: its command, too. */
const PROGRAMS = [
  'embedded-broker',
  ...['engine', 'hosts', 'pino', 'processes'].map((name) => `engine/${name}.test`),
  ...['cluster', 'group', 'remote'].map((name) => `cli/${name}`),
  'examples/vitest',
]
/** Tests that type to the command, and read what it prints. */
const LINES = ['cli/group', 'cli/remote']
const TEST_MS_MAX = 120_000
const PROGRAMS_SECONDS_MAX = 900

await verify('releases', {}, async (_values, { directory, check, say }) => {
  for (const { format, commit } of RELEASES) {
    const release = installRelease(commit)
    say(`format ${format}: ${commit}`)
    for (const end of ['stop', 'kill']) {
      await checkBroker(release, join(directory, `${format}-${end}`), end)
      await checkEngine(release, join(directory, `${format}-engine-${end}`), end)
    }
    await checkPrograms(format, commit, join(directory, `${format}-programs`))
  }

  async function checkBroker(release, data, end) {
    const before = await startBroker({ directory: data, shards: 2, release })
    await contents('fill', before, 1)
    await fillPageCache(before)
    const written = await contents('read', before)
    await before[end]()
    const now = await startBroker({ directory: data, shards: 2 })
    compare(`a broker's data after a ${end}`, written, await contents('read', now))
    await contents('fill', now, 2)
    const more = await contents('read', now)
    await now.kill()
    const again = await startBroker({ directory: data, shards: 2 })
    compare('what this release has added, after a kill', more, await contents('read', again))
    await again.stop()
  }

  async function checkEngine(release, data, end) {
    const entry = (folder) => join(folder, 'dist', 'index.js')
    const how = end === 'stop' ? 'close' : 'kill'
    const { stdout: written } = await run([process.execPath, ENGINE, entry(release), data, 'write', how])
    const found = await runToEnd([process.execPath, ENGINE, entry(root), data, 'read'], { secondsMax: 60 })
    compare(`an engine's data after a ${end}`, written.trim().split('\n'), found.trim().split('\n'))
  }

  /** The release's tests, beside this release's package. */
  async function checkPrograms(format, commit, folder) {
    unpackRelease(commit, folder)
    copyFileSync(join(root, 'package.json'), join(folder, 'package.json'))
    for (const name of ['dist', 'build', 'node_modules']) symlinkSync(join(root, name), join(folder, name))
    await checkTests(folder, PROGRAMS, "tests of its users' programs")
    copyFileSync(COMMAND, join(folder, 'test', 'cli', 'millrace.ts'))
    await checkTests(folder, LINES, "tests of its command's lines", { MILLRACE_TESTS_FORMAT: `${format}` })
    rmSync(folder, { recursive: true })
  }

  async function checkTests(folder, names, what, env = {}) {
    const vitest = join(folder, 'node_modules', 'vitest', 'vitest.mjs')
    const output = join(folder, 'results.json')
    const tests = names.map((name) => `test/${name}`)
    const limits = [`--testTimeout=${TEST_MS_MAX}`, `--hookTimeout=${TEST_MS_MAX}`]
    const command = [process.execPath, vitest, 'run', ...limits, '--reporter=json', `--outputFile=${output}`, ...tests]
    await run(command, { cwd: folder, env, secondsMax: PROGRAMS_SECONDS_MAX })
    const { testResults } = JSON.parse(readFileSync(output, 'utf8'))
    const results = testResults.flatMap(({ assertionResults }) => assertionResults)
    const failed = results.filter(({ status }) => status === 'failed')
    const isWhole = testResults.every(({ assertionResults }) => assertionResults.length > 0)
    check(isWhole && failed.length === 0, `${results.length} ${what} pass`)
    for (const { fullName, failureMessages } of failed) say(`  ${fullName}: ${failureMessages[0]}`)
  }

  function compare(what, before, found) {
    const missing = before.filter((line) => !found.includes(line))
    check(missing.length === 0 && found.length === before.length, `${what}: ${before.length} lines are the same`)
    for (const line of missing.slice(0, 10)) say(`  not there: ${line}`)
  }
})

/** A topic that the operating system keeps: acknowledged records survive the process. */
async function fillPageCache({ port }) {
  const client = await Client.connect(port)
  await createTopic(client, 'page-cache', 3, { 'millrace.durability': 'os', 'segment.bytes': 1 << 20 })
  const { producerId, producerEpoch } = await initProducerId(client)
  for (let i = 0; i < 3000; i++) {
    const values = Array.from({ length: 10 }, (_, record) => Buffer.from(`${i} ${record} ${'x'.repeat(i % 500)}`))
    const baseSequence = Math.floor(i / 3) * values.length
    const { errorCode } = await produce(
      client,
      'page-cache',
      i % 3,
      -1,
      recordBatch(values, { producerId, producerEpoch, baseSequence }),
    )
    if (errorCode !== 0) throw new Error(`produce: error ${errorCode}`)
  }
  client.close()
}

async function contents(task, { port }, ...parameters) {
  const command = ['java', '-Xmx512m', '-XX:TieredStopAtLevel=1', '-cp', kafkaClassPath(), CONTENTS]
  const printed = await runToEnd([...command, task, `127.0.0.1:${port}`, ...parameters.map(String)], {
    secondsMax: 180,
  })
  return printed.trim().split('\n')
}
