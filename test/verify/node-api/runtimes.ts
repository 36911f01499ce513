// The packed package on Bun and Deno. Each use works, or is refused with advice, and then lets its process end.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { npmPackages } from '../../../scripts/clients/lib/node-programs.ts'
import { freePort } from '../../kit/ports.ts'
import { run } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'
import { installTarball } from './tarball.ts'
import { SEEN, USES_PROGRAM } from './uses.ts'

const VERSIONS = { bun: '1.5.0', deno: '2.9.11' }
const COMMAND = 'node_modules/millrace/dist/cli/millrace.js'
const COMMAND_MS_MAX = 120_000
const NO_CLUSTER =
  "rejected: Cluster.start: Deno cannot kill a node's thread. Run this with Node, or use Broker.start\n"
const NO_TIER = 'rejected: millrace.tier.url: tiered storage does not work on Deno. Use Node\n'
const NO_PERMISSIONS =
  "on Deno, millrace's engine, brokers and command need every permission. Run deno with --allow-all\n"

interface Runtime {
  readonly name: string
  readonly command: readonly string[]
  readonly seen: typeof SEEN
}

export async function runtimes(report: Report): Promise<void> {
  const programs = join(npmPackages(`runtimes-${Object.values(VERSIONS).join('-')}`, VERSIONS), 'node_modules/.bin')
  const deno = [join(programs, 'deno'), 'run']
  cpSync(USES_PROGRAM, join(report.directory, 'uses.mjs'))
  await installTarball(report.directory)
  for (const runtime of [
    { name: 'Bun', command: [join(programs, 'bun')], seen: SEEN },
    { name: 'Deno', command: [...deno, '--allow-all'], seen: { ...SEEN, cluster: NO_CLUSTER, tier: NO_TIER } },
  ]) {
    await checkUses(runtime, report)
    await checkCommand(runtime, report)
  }
  await checkWithoutPermissions(deno, report)
  await checkClientCertificates([...deno, '--allow-all', COMMAND], report)
}

async function checkUses({ name, command, seen }: Runtime, { directory, check }: Report): Promise<void> {
  const play = (use: string, folder: string) =>
    run([...command, 'uses.mjs', use, `${name}-${folder}`], { cwd: directory })
  for (const [use, expected] of Object.entries(seen)) {
    const { code, stdout, stderr } = await play(use, use)
    const isRight = code === 0 && stdout === expected
    check(isRight, `${name}: ${use} does as expected, and ends ${isRight ? '' : `${code} ${stdout}${stderr}`}`)
  }
  let stdout = ''
  for (const use of ['closed', 'killed', 'closed']) stdout = (await play(use, 'reopened')).stdout
  check(
    stdout === 'closed,killed,closed DirectoryInUseError\n',
    `${name}: an engine locks its directory, and keeps its records across a close and a kill: ${stdout}`,
  )
}

async function checkCommand({ name, command }: Runtime, { directory, check }: Report): Promise<void> {
  const address = `127.0.0.1:${await freePort()}`
  const start = [
    'start',
    '-o',
    `log.dirs=${join(directory, `${name}-command`)}`,
    '-o',
    `listeners=PLAINTEXT://${address}`,
  ]
  const broker = spawn(command[0]!, [...command.slice(1), COMMAND, ...start], {
    cwd: directory,
    stdio: ['ignore', 'pipe', 'ignore'],
    timeout: COMMAND_MS_MAX,
    killSignal: 'SIGKILL',
  })
  const exited = once(broker, 'exit')
  let output = ''
  broker.stdout.on('data', (bytes) => (output += bytes))
  try {
    await until(() => output.includes('listening on'))
    await run([...command, COMMAND, 'produce', 'orders', '-b', address], { cwd: directory, input: 'a kettle\n' })
    const consume = ['consume', 'orders', '-b', address, '--group', 'readers', '--from', 'beginning', '--count', '1']
    const { code, stdout, stderr } = await run([...command, COMMAND, ...consume], { cwd: directory })
    check(code === 0 && stdout === 'a kettle\n', `${name}: the command starts a broker, writes and reads ${stderr}`)
  } finally {
    broker.kill('SIGTERM')
  }
  const [code] = await exited
  check(code === 0, `${name}: the command's broker shuts down with code ${code}`)
}

async function checkWithoutPermissions(deno: readonly string[], { directory, check }: Report): Promise<void> {
  for (const use of ['broker-in-memory', 'engine-on-disk']) {
    const { code, stdout } = await run([...deno, 'uses.mjs', use, 'never'], { cwd: directory })
    check(code === 0 && stdout === `rejected: ${NO_PERMISSIONS}`, `Deno without permissions: ${use} is ${stdout}`)
  }
  const { code, stderr } = await run([...deno, COMMAND, '--version'], { cwd: directory })
  check(code === 1 && stderr === NO_PERMISSIONS, `Deno without permissions: the command says ${stderr}`)
}

async function checkClientCertificates(command: readonly string[], { directory, check }: Report): Promise<void> {
  await run([process.execPath, COMMAND, 'tls', 'init', 'localhost'], { cwd: directory })
  const settings = [
    'listeners=SSL://127.0.0.1:0',
    'ssl.client.auth=required',
    'ssl.keystore.type=PEM',
    'ssl.keystore.location=secure/node-1/node.pem',
    'ssl.truststore.type=PEM',
    'ssl.truststore.location=secure/ca.pem',
  ]
  const start = [...command, 'start', ...settings.flatMap((setting) => ['-o', setting])]
  const { code, stderr } = await run(start, { cwd: directory })
  check(code !== 0 && stderr.includes("cannot check a peer's certificate"), `Deno refuses mTLS: ${stderr}`)
}
