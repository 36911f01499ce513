// Do the Dockerfile and the compose file of examples/container work? Their steps run without a container engine: each
// node is process 1 of its own namespaces, with the user, variables, limits and host names that it would have.
// The nodes run the package that the build stage has made of the files that it copies.
//
//   npm run verify -- container-files     needs root, a compiler and the npm registry
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { parse } from 'yaml'
import { imageVariables } from '../kit/image.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { type Environment, run, runToEnd } from '../kit/run.ts'
import { retry } from '../kit/until.ts'
import { currentNetwork, inNetwork } from './lib/test-network.ts'
import { ROOT, requirePrograms, requireRoot, verify } from './lib/verify.ts'

/** This is the user `node` of the official images. */
const USER = 1000
const BUILD_SECONDS = 1200
const TIMEOUT_MS = 60_000
const EXAMPLE = join(ROOT, 'examples/container')

interface Composition {
  services: Record<string, { hostname: string; environment: Environment }>
  'x-node': { ulimits: { nofile: number } }
}

requireRoot('it creates namespaces')
requirePrograms('ip', 'unshare', 'setpriv')
const network = currentNetwork() ?? process.exit(await buildAndEnterNetwork())

await verify('container-files', {}, async (_, { directory, check }) => {
  const compose = readFileSync(join(EXAMPLE, 'compose.yaml'), 'utf8')
  const { services, 'x-node': shared }: Composition = parse(compose, { merge: true })
  const healthCheck = healthCheckOf(readFileSync(join(EXAMPLE, 'Dockerfile'), 'utf8'))
  const names = Object.keys(services)
  const hosts = ['127.0.0.1 localhost', ...names.map((name, i) => `${network.hostOf(i + 1)} ${name}`)]
  writeFileSync(join(directory, 'hosts'), hosts.join('\n'))
  writeFileSync(
    join(directory, 'millrace'),
    `#!/bin/sh\nexec ${process.execPath} ${process.env.IMAGE_PREFIX}/bin/millrace "$@"\n`,
    { mode: 0o755 },
  )
  chmodSync(directory, 0o755)

  /** Returns the command line that runs a command in the named container. */
  const inside = (name: string, command: string[]) => {
    const { hostname, environment } = services[name]!
    const variables = { ...imageVariables(), ...environment, MILLRACE_IMAGE_LOG_DIRS: join(directory, name) }
    const script = [
      `hostname ${hostname}`,
      `mount --bind ${directory}/hosts /etc/hosts`,
      `ulimit -n ${shared.ulimits.nofile} 2>/dev/null`,
      `cd ${directory}/${name}`,
      `exec setpriv --reuid=${USER} --regid=${USER} --clear-groups --no-new-privs --pdeathsig keep env -i PATH=${directory}:/usr/bin:/bin "$@"`,
    ]
    return [
      ...network.launch(names.indexOf(name) + 1).tracer,
      ...['unshare', '--mount', '--uts', '--pid', '--fork', '--kill-child=KILL', '--mount-proc'],
      ...['sh', '-c', script.join('; '), 'sh', ...Object.entries(variables).map((pair) => pair.join('=')), ...command],
    ]
  }
  const start = (name: string) => {
    mkdirSync(join(directory, name), { recursive: true })
    chownSync(join(directory, name), USER, USER)
    return new NodeProcess(inside(name, ['sh', join(EXAMPLE, 'start.sh')]), {
      stderrPath: `${directory}/${name}.stderr`,
    })
  }
  const untilHealthy = (name: string) => retry(() => runToEnd(inside(name, healthCheck)), TIMEOUT_MS)
  const millrace = (...words: string[]) => inside(names[0]!, ['millrace', ...words, '--bootstrap', `${names[0]}:9092`])

  const [, second] = names.map(start)
  for (const name of names) await untilHealthy(name)
  check(true, `${names.length} nodes are healthy`)
  const created = await runToEnd(millrace('topic', 'create', 'orders'))
  check(/replication factor 3/.test(created), `a topic has three replicas: ${created.trim()}`)
  // A container engine signals process 1, which is the child of unshare.
  process.kill(Number(await runToEnd(['pgrep', '-P', `${second!.pid}`])), 'SIGTERM')
  check((await second!.exited) === 0, 'SIGTERM stops process 1 cleanly')
  check((await run(millrace('status'))).code === 1, 'the others notice that a node is missing')
  start(names[1]!)
  await untilHealthy(names[1]!)
  await retry(() => runToEnd(millrace('status')), TIMEOUT_MS)
  check(true, 'it comes back, and the cluster is healthy')
  const idOf = (name: string) =>
    /^cluster\.id=(.+)$/m.exec(readFileSync(join(directory, name, 'meta.properties'), 'utf8'))![1]!
  const ids = new Set(names.map(idOf))
  check(
    ids.size === 1 && !compose.includes(idOf(names[0]!)),
    `the nodes have agreed on a cluster id of their own: ${[...ids]}`,
  )
})

/** The nodes' network does not reach a registry, so the image is built before. Resolves to the exit code. */
async function buildAndEnterNetwork(): Promise<number> {
  using image = mkdtempDisposableSync(join(tmpdir(), 'millrace-image-'))
  chmodSync(image.path, 0o755)
  const cwd = join(image.path, 'build')
  const [, stage] = readFileSync(join(EXAMPLE, 'Dockerfile'), 'utf8').split(/^FROM .*/m)
  for (const [, instruction, rest] of stage!.matchAll(/^(COPY|RUN) (.*)/gm)) {
    if (instruction === 'RUN') await runToEnd(['sh', '-c', rest!], { cwd, timeoutSeconds: BUILD_SECONDS })
    else copy(rest!.split(' '), cwd)
  }
  await runToEnd(['sh', '-c', 'npm install --global --prefix .. ./millrace-*.tgz'], { cwd })
  rmSync(cwd, { recursive: true })
  process.env.IMAGE_PREFIX = image.path
  return await inNetwork(3, process.argv.slice(1))
}

/** COPY takes a file, or the contents of a folder, into the folder that its last word names. */
function copy(words: readonly string[], workingDirectory: string): void {
  for (const source of words.slice(0, -1)) {
    const name = statSync(join(ROOT, source)).isDirectory() ? '' : basename(source)
    cpSync(join(ROOT, source), join(workingDirectory, words.at(-1)!, name), { recursive: true })
  }
}

function healthCheckOf(dockerfile: string): string[] {
  return JSON.parse(/^HEALTHCHECK .*?CMD (\[.*\])$/m.exec(dockerfile.replaceAll('\\\n', ' '))![1]!)
}
