// Do the Dockerfile and the compose file of examples/container work? There is no container engine here, so their steps run without one: each
// node is process 1 of its own namespaces, as the user of the image, with the variables, limits and names that it would have.
//
//   node scripts/verify/container-files.mjs     needs root
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { npmPackages } from '../clients/lib/node-programs.mjs'
import { run } from './lib/process.mjs'
import { currentNetwork, inNetwork, networksMissing } from './lib/test-network.ts'
import { verify } from './lib/verify.mjs'

/** `node`, in its images. */
const USER = 1000
const MS_MAX = 60_000
const file = (name) => fileURLToPath(new URL(`../../examples/container/${name}`, import.meta.url))
const program = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))

const missing = networksMissing()
if (missing !== null) {
  console.log(`container-files: left out, ${missing}`)
  process.exit(0)
}
/** The package is installed here, since the nodes' network does not reach a registry. */
const packages = npmPackages('yaml-2.9.1', { yaml: '2.9.1' })
if (currentNetwork() === null) process.exit(await inNetwork(3, process.argv.slice(1)))

await verify('container-files', {}, async (_, { directory, check }) => {
  const { services, 'x-node': shared } = composition()
  const image = imageOf(readFileSync(file('Dockerfile'), 'utf8'))
  const network = currentNetwork()
  const names = Object.keys(services)
  const hosts = join(directory, 'hosts')
  writeFileSync(
    hosts,
    ['127.0.0.1 localhost', ...names.map((name, i) => `${network.hostOf(i + 1)} ${name}`)].join('\n'),
  )
  const tools = join(directory, 'bin')
  mkdirSync(tools)
  writeFileSync(join(tools, 'millrace'), `#!/bin/sh\nexec ${process.execPath} ${program} "$@"\n`)
  chmodSync(join(tools, 'millrace'), 0o755)
  chmodSync(directory, 0o755)
  const running = new Map()

  /** The command as the container `name` runs it. */
  const inside = (name, command) => {
    const data = join(directory, name)
    const variables = { ...image.variables, ...services[name].environment, KAFKA_LOG_DIRS: data }
    const { launch } = network
    const { tracer } = launch(names.indexOf(name) + 1)
    const prepare = `hostname ${services[name].hostname}; mount --bind ${hosts} /etc/hosts; ulimit -n ${shared.ulimits.nofile} 2>/dev/null; cd ${data}`
    const asUser = `setpriv --reuid=${USER} --regid=${USER} --clear-groups --no-new-privs`
    return [
      ...[...tracer, 'unshare', '--mount', '--uts', '--pid', '--fork', '--kill-child=KILL', '--mount-proc', 'sh', '-c'],
      `${prepare}; exec ${asUser} env -i PATH=${tools}:/usr/bin:/bin "$@"`,
      ...['sh', ...Object.entries(variables).map(([key, value]) => `${key}=${value}`), ...command],
    ]
  }
  const start = (name) => {
    const data = join(directory, name)
    mkdirSync(data, { recursive: true })
    chownSync(data, USER, USER)
    const [command, ...words] = inside(name, ['sh', file('start.sh')])
    const node = spawn(command, words, { stdio: ['ignore', 'pipe', 'pipe'] })
    const said = []
    for (const stream of [node.stdout, node.stderr]) stream.on('data', (bytes) => said.push(bytes.toString()))
    running.set(name, { node, said })
  }
  /** As an engine does: to process 1, which waits in its namespace. */
  const stop = async (name) => {
    const { node } = running.get(name)
    const first = execFileSync('pgrep', ['-P', `${node.pid}`], { encoding: 'utf8' }).trim()
    process.kill(Number(first), 'SIGTERM')
    const [code] = await once(node, 'exit')
    return code
  }
  const isHealthy = async (name) => (await run(inside(name, image.healthCheck))).code === 0
  const untilHealthy = async (name) => {
    const endMs = performance.now() + MS_MAX
    while (!(await isHealthy(name))) {
      if (performance.now() > endMs) throw new Error(`${name}: ${running.get(name).said.join('').slice(-2000)}`)
      await sleep(500)
    }
  }

  try {
    for (const name of names) start(name)
    for (const name of names) await untilHealthy(name)
    check(true, `${names.length} nodes are healthy`)
    const [first, second] = names
    const command = (...words) => run(inside(first, ['millrace', ...words, '--bootstrap', `${first}:9092`]))
    const created = await command('topic', 'create', 'orders')
    check(/replicas 3/.test(created.stdout), `a topic has three replicas: ${created.stdout.trim()}${created.stderr}`)
    const code = await stop(second)
    check(code === 0, `a stop of process 1 is clean: exit code ${code}`)
    check((await command('status')).code === 1, 'the others notice that one is missing')
    start(second)
    await untilHealthy(second)
    const endMs = performance.now() + MS_MAX
    while ((await command('status')).code !== 0 && performance.now() < endMs) await sleep(500)
    const status = await command('status')
    check(status.code === 0, `it comes back, and all is well${status.code === 0 ? '' : `: ${status.stdout}`}`)
  } finally {
    for (const { node } of running.values()) if (node.exitCode === null) node.kill('SIGKILL')
  }
})

function composition() {
  const { parse } = createRequire(join(packages, 'package.json'))('yaml')
  return parse(readFileSync(file('compose.yaml'), 'utf8'), { merge: true })
}

/** What the image gives each container. */
function imageOf(text) {
  const lines = text.replaceAll('\\\n', ' ').split('\n')
  const words = lines.filter((line) => line.startsWith('ENV ')).flatMap((line) => line.slice(4).trim().split(/\s+/))
  const [, healthCheck] = /^HEALTHCHECK .*?CMD (\[.*\])$/m.exec(lines.join('\n'))
  return {
    variables: Object.fromEntries(words.map((word) => word.split(/=(.*)/s).slice(0, 2))),
    healthCheck: JSON.parse(healthCheck),
  }
}
