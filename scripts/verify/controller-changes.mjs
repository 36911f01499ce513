// Do controllers come and go as docs/command.md says? Its lines with Apache Kafka's tools are run, in order, on a cluster that began with
// controller.quorum.voters: the metadata names the controllers, a new one gets a vote, and loses it.
//
//   node scripts/verify/controller-changes.mjs [--keep]     needs a JDK, and Maven once
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../bench/compare/server.mjs'
import { Page } from '../../test/docs/manual.ts'
import { startBroker } from './lib/broker.mjs'
import { kafkaCommand } from './lib/kafka.mjs'
import { NodeProcess } from './lib/node-process.mjs'
import { run, runToEnd } from './lib/process.mjs'
import { verify } from './lib/verify.mjs'

const CLI = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))
const CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw'
/** The node that the page removes. */
const ADDED = 3
const TRIES_MAX = 10
const TOOLS = {
  'kafka-features.sh': 'org.apache.kafka.tools.FeatureCommand',
  'kafka-metadata-quorum.sh': 'org.apache.kafka.tools.MetadataQuorumCommand',
}
const page = new Page('docs/command.md')
const commands = [...page.lines('Add and remove controllers'), ...page.lines('Add and remove controllers', 1)]
const lines = commands.map((line) => /^(\S+) (.*)$/.exec(line))

await verify('controller-changes', {}, async (_, { directory, check }) => {
  const [port, ...controllerPorts] = await freePorts(3)
  const listenerOf = (i) => `CONTROLLER://127.0.0.1:${controllerPorts[i]}`
  const controllers = { 'controller.listener.names': 'CONTROLLER' }
  const voters = { 'controller.quorum.voters': `1@127.0.0.1:${controllerPorts[0]}` }
  const bootstrapServers = {
    'controller.quorum.bootstrap.servers': controllerPorts.map((each) => `127.0.0.1:${each}`).join(),
  }
  const first = {
    ...controllers,
    'node.id': 1,
    'process.roles': 'broker,controller',
    listeners: `PLAINTEXT://127.0.0.1:${port},${listenerOf(0)}`,
  }
  const added = {
    ...controllers,
    'node.id': ADDED,
    'process.roles': 'controller',
    listeners: listenerOf(1),
    ...bootstrapServers,
  }
  await format('first', { ...first, ...voters })
  const known = await startBroker({ directory: join(directory, 'first'), settings: { ...first, ...voters } })
  await runLine('upgrade')
  await known.stop()
  await startBroker({ directory: join(directory, 'first'), settings: { ...first, ...bootstrapServers } })

  const file = await format('added', added, '--no-initial-controllers')
  const node = new NodeProcess([process.execPath, CLI, 'start', file], { stderrPath: join(directory, 'added.stderr') })
  try {
    await node.said(/listening on/)
    const [, directoryId] = /^directory\.id=(.*)$/m.exec(
      readFileSync(join(directory, 'added', 'meta.properties'), 'utf8'),
    )
    await runLine('add-controller', file)
    check((await votersNow()).includes(`"id": ${ADDED}`), 'the new controller has a vote')
    await runLine('remove-controller', file, directoryId)
    check(!(await votersNow()).includes(`"id": ${ADDED}`), 'it has none any more')
  } finally {
    await node.stop()
  }

  async function format(name, settings, ...options) {
    const file = join(directory, `${name}.properties`)
    const all = { ...settings, 'log.dirs': join(directory, name) }
    writeFileSync(
      file,
      Object.entries(all)
        .map(([key, value]) => `${key}=${value}\n`)
        .join(''),
    )
    await runToEnd([process.execPath, CLI, 'format', '-t', CLUSTER_ID, '-c', file, ...options])
    return file
  }

  /** The page's line that has the word. A controller that is new needs some time to have the log. */
  async function runLine(word, file = '', directoryId = '') {
    const [line, tool, words] = lines.find(([each]) => each.includes(` ${word}`))
    const here = words.replace('localhost:9092', `127.0.0.1:${port}`).replace('server.properties', file)
    const command = kafkaCommand(TOOLS[tool], here.replace(/ID$/, directoryId).split(' '))
    let found = await run(command)
    for (let tries = 1; found.code !== 0 && tries < TRIES_MAX; tries++) {
      await sleep(1000)
      found = await run(command)
    }
    check(found.code === 0, `${line}${found.code === 0 ? '' : `: ${found.stdout}${found.stderr}`}`)
  }

  async function votersNow() {
    const status = ['--bootstrap-server', `127.0.0.1:${port}`, 'describe', '--status']
    return /CurrentVoters: +(.*)/.exec(await runToEnd(kafkaCommand(TOOLS['kafka-metadata-quorum.sh'], status)))[1]
  }
})
