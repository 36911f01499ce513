// Runs every line of the shell blocks in docs/command.md, in order. The last line of a block must print what the page shows below it,
// where `…` stands for any lines.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Command } from 'commander'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { addCommands } from '../../src/cli/commands.ts'
import { Client } from '../kit/client.ts'
import { freePort } from '../kit/ports.ts'
import { initProducer, write } from '../kit/transaction-client.ts'
import { millrace } from './millrace.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** The patterns that differ from run to run, with their placeholders. */
const MAY_DIFFER: readonly (readonly [what: RegExp, name: string])[] = [
  [/(?<![\w-])[\w-]{22}(?![\w-])/g, '<id>'],
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<time>'],
  [/(127\.0\.0\.1:)\d+/g, '$1<port>'],
  [/\b1\d{12}\b/g, '<time>'],
  [/\d+ (?:bytes|records of metadata)/g, '<size>'],
  // The findings of `doctor` depend on the machine.
  [/^(.+?) {2,}(?:good|slow|bad|unknown) {2,}.*$/gm, '$1 <found>'],
  // The width of a column depends on its values.
  [/ +/g, ' '],
  [/\n+/g, '\n'],
]

/** Tools of Apache Kafka take seconds each: this script runs them. */
const RUN_BY_SCRIPT = { lines: /^kafka-[\w-]+\.sh /, script: 'scripts/verify/controller-changes.mjs' }

/** No transaction hangs here: hanging-transactions.test.ts has one. */
const EXPECTED_ERRORS = new Map([
  ['millrace transaction abort --topic orders:0 --start-offset 4711', 'no transaction is open in orders-0 from offset'],
])

/** Nodes, and lines that need a shell, run as processes. All other lines run in this process, which is faster. */
const SERVERS = /^millrace (?:start|cluster try)\b/
const SHELL = /[<>]/

/** The internal topics get one partition each, because creating their files is slow on a busy disk. */
const FEW_PARTITIONS = '-o offsets.topic.num.partitions=1 -o transaction.state.log.num.partitions=1'

interface Step {
  readonly section: string
  readonly line: string
  /** The output that the page shows, or null. */
  shown: string | null
}

const steps = stepsOf(readFileSync(join(root, 'docs', 'command.md'), 'utf8'))

function stepsOf(page: string): Step[] {
  const found: Step[] = []
  let section = ''
  for (const [, heading, lines, shown] of page.matchAll(/^## ([^\n]*)$|^```sh\n(.*?)^```|^```text\n(.*?)^```/gms)) {
    if (heading !== undefined) section = heading
    else if (lines === undefined) found.at(-1)!.shown = shown!
    else
      for (const line of lines.trim().split('\n')) found.push({ section, line: line.replace(/ +#.*/, ''), shown: null })
  }
  return found
}

/** The user's directory. */
const directory = mkdtempSync(join(tmpdir(), 'millrace-page-'))
const running = new Set<ChildProcess>()
/** The stderr of each process. */
const errors = new WeakMap<ChildProcess, string>()
const before = { directory: process.cwd(), bootstrap: process.env.MILLRACE_BOOTSTRAP }

beforeAll(() => {
  const program = join(directory, 'bin', 'millrace')
  mkdirSync(join(directory, 'bin'))
  writeFileSync(program, `#!/bin/sh\nexec '${process.execPath}' '${join(root, 'dist', 'cli', 'millrace.js')}' "$@"\n`)
  chmodSync(program, 0o755)
  process.chdir(directory)
})

afterAll(async () => {
  process.chdir(before.directory)
  if (before.bootstrap === undefined) delete process.env.MILLRACE_BOOTSTRAP
  else process.env.MILLRACE_BOOTSTRAP = before.bootstrap
  await Promise.all(Array.from(running, stop))
  rmSync(directory, { recursive: true })
})

function inShell(line: string): ChildProcess {
  const env = { ...process.env, PATH: `${join(directory, 'bin')}:${process.env.PATH}` }
  const child = spawn('bash', ['-c', line], { env, stdio: ['ignore', 'pipe', 'pipe'] })
  running.add(child)
  child.stderr!.setEncoding('utf8').on('data', (text) => errors.set(child, `${errors.get(child) ?? ''}${text}`))
  child.once('exit', () => running.delete(child))
  return child
}

async function stop(child: ChildProcess): Promise<void> {
  const ended = once(child, 'exit')
  child.kill('SIGINT')
  expect(await ended).toEqual([0, null])
}

/** Resolves to the process and its ready line when clients can connect. Later commands use it as their bootstrap broker. */
async function serve(line: string): Promise<{ server: ChildProcess; output: string }> {
  const server = inShell(`exec ${line}`)
  const ended = once(server, 'exit').then(() => [errors.get(server)])
  const [output] = await Promise.race([once(server.stdout!.setEncoding('utf8'), 'data'), ended])
  expect(output).toContain('127.0.0.1:')
  process.env.MILLRACE_BOOTSTRAP = /127\.0\.0\.1:\d+/.exec(output)![0]
  return { server, output }
}

/** Runs a line, expects it to succeed, and resolves to its output. */
async function run(line: string, onOutput: (text: string) => void = () => undefined): Promise<string> {
  if (SHELL.test(line)) {
    const child = inShell(line)
    let out = ''
    child.stdout!.on('data', (bytes) => (out += bytes))
    expect(await once(child, 'close'), line).toEqual([0, null])
    return out
  }
  // `group watch` runs until Ctrl-C.
  let interrupt!: () => void
  const interrupted = new Promise<void>((resolve) => (interrupt = resolve))
  const [, input, command = line] = /^echo '(.*)' \| (.*)$/.exec(line) ?? []
  const session = {
    input: input === undefined ? [] : [`${input}\n`],
    ...(line.includes(' watch ') && { interrupt: interrupted }),
    onOutput: (text: string) => {
      interrupt()
      onOutput(text)
    },
  }
  const [exit, ...output] = await millrace(command.replace('millrace ', ''), undefined, session)
  const expectedError = EXPECTED_ERRORS.get(line)
  if (expectedError !== undefined) expect(output.join('\n')).toContain(expectedError)
  else if (line !== 'millrace doctor') expect([exit, ...output], line).toContain('exit 0')
  return output.filter((each) => !each.startsWith('! ')).join('\n')
}

function comparable(text: string): string {
  const here = text.replaceAll(directory, '/var/lib').trimEnd()
  return MAY_DIFFER.reduce((rest, [what, name]) => rest.replace(what, name), here)
}

function expectShown({ line, shown }: Step, out: string): void {
  if (shown === null) return
  const escaped = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
  const pattern = comparable(shown).split('…').map(escaped).join('[^]*')
  if (!new RegExp(`^${pattern}$`).test(comparable(out))) expect(`${line}\n${out}`).toBe(`${line}\n${shown}`)
}

function writeSettings(settings: Record<string, string>): void {
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  writeFileSync('server.properties', lines.join(''))
}

/** Sets up the state that the page assumes for a line. */
async function prepare(line: string): Promise<void> {
  if (line === 'millrace transaction list') {
    const client = await Client.connect(Number(process.env.MILLRACE_BOOTSTRAP!.split(':')[1]))
    await write(client, await initProducer(client, 'checkout-7'), 'orders', [[0, 'a kettle']])
    client.close()
  }
  // A directory that is already formatted cannot be formatted again.
  if (line.startsWith('millrace format')) rmSync('millrace', { recursive: true })
}

const CLUSTER = 'Administer a cluster'
const isOfCluster = ({ section, line }: Step) => section === CLUSTER && !line.includes('rescue')

test('a broker does what the page says', async () => {
  const controller = `127.0.0.1:${await freePort()}`
  writeSettings({
    'node.id': '1',
    'process.roles': 'broker,controller',
    listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@${controller}`,
    'log.dirs': join(directory, 'millrace'),
  })
  const [first, ...others] = steps.filter((step) => SERVERS.test(step.line) && !isOfCluster(step))
  const startOther = async (step: Step) => {
    const free = '-o listeners=PLAINTEXT://127.0.0.1:0 -o log.dirs=elsewhere'
    const { server, output } = await serve(step.line.replace(/-o .*/, free))
    expectShown({ ...step, shown: first!.shown }, output)
    await stop(server)
  }
  await Promise.all(others.map(startOther))
  const { server, output } = await serve(`${first!.line} -o listeners=PLAINTEXT://127.0.0.1:0 ${FEW_PARTITIONS}`)
  expectShown(first!, output)
  for (const step of steps) {
    if (isOfCluster(step) || SERVERS.test(step.line) || RUN_BY_SCRIPT.lines.test(step.line)) continue
    await prepare(step.line)
    if (step.line.startsWith('millrace log check')) await stop(server)
    expectShown(step, await run(step.line))
  }
})

test('a cluster does what the page says', async () => {
  const [first, ...others] = steps.filter(isOfCluster)
  // Two more brokers, three consoles and three controllers have ports at these distances.
  const port = await freePort([1, 2, 10, 11, 12, 1000, 1001, 1002])
  const { server, output } = await serve(`${first!.line.replace(':9644', `:${port + 10}`)} --port ${port}`)
  expectShown(first!, output)
  for (const http of [10, 11, 12]) expect((await fetch(`http://127.0.0.1:${port + http}/console/`)).status).toBe(200)
  await run("echo 'a kettle' | millrace produce created")
  expect(await run('millrace topic list')).toMatch(/^created +1 +3 /m)
  await run('millrace topic delete created')
  await run('millrace topic create orders --partitions 3 --replication-factor 1')
  for (const step of others) {
    const onOutput = (text: string) => {
      if (text.startsWith('stop node 3 now')) process.kill(processOf(server, 3))
    }
    expectShown(step, await run(step.line, onOutput))
  }
  await stop(server)
})

/** Returns the pid of a node of `cluster try`. */
function processOf({ pid }: ChildProcess, node: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number)
  return children.find((id) => readFileSync(`/proc/${id}/cmdline`, 'utf8').split('\0').includes(`node.id=${node}`))!
}

test('tools of Apache Kafka are run as the page says by a script of their own', () => {
  const script = readFileSync(join(root, RUN_BY_SCRIPT.script), 'utf8')
  expect(script).toContain('docs/command.md')
  expect(steps.filter(({ line }) => RUN_BY_SCRIPT.lines.test(line))).toHaveLength(3)
})

test('the page runs every command that there is', () => {
  const leaves = (command: Command, path: string): string[] =>
    command.commands.length === 0 ? [path] : command.commands.flatMap((each) => leaves(each, `${path} ${each.name()}`))
  const program = new Command('millrace')
  const terminal = { writeOut: () => undefined, writeError: () => undefined, setExitCode: () => undefined }
  addCommands(program, terminal, 'no program')
  const lines = steps.map(({ line }) => line)
  expect(leaves(program, 'millrace').filter((each) => !lines.some((line) => line.includes(each)))).toEqual([])
})
