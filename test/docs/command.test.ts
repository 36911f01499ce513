// Runs every line of the command's pages in order, and compares the output with them.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import { Client } from '../kit/client.ts'
import { removeDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'
import { propertiesOf, soleController } from '../kit/settings.ts'
import { initProducer, write } from '../kit/transaction-client.ts'
import { leafCommands } from './commands.ts'
import { LocalTerminal } from './local-terminal.ts'
import { COMMAND_PAGES, parseBlocks, runnerOf } from './manual.ts'
import { isServer } from './terminal.ts'

/** No transaction hangs here, so this line must fail. hanging-transactions.test.ts aborts one that does. */
const ERRORS = new Map([
  ['millrace transaction abort --topic orders:0 --start-offset 4711', 'no transaction is open in orders-0 from offset'],
])

const steps = COMMAND_PAGES.flatMap((page) => parseBlocks(page))
  .filter((block) => runnerOf(block) === 'test/docs/command.test.ts')
  .flatMap(({ heading, lines, output }) =>
    lines.map((line, index) => ({
      line: line.replace(/ +#.*/, ''),
      expected: index === lines.length - 1 ? output : undefined,
      needsCluster: heading === 'Administer a cluster' && !line.includes('rescue'),
    })),
  )

const workingDirectory = process.cwd()
let terminal: LocalTerminal

beforeAll(async () => {
  terminal = await LocalTerminal.open()
  process.chdir(terminal.directory)
  vi.stubEnv('MILLRACE_BOOTSTRAP', terminal.environment.MILLRACE_BOOTSTRAP)
  vi.stubEnv('XDG_CONFIG_HOME', terminal.directory)
})

afterAll(async () => {
  process.chdir(workingDirectory)
  vi.unstubAllEnvs()
  await killNodes()
  await removeDirectory(terminal.directory)
})

/**
 * Resolves to the stdout of the line. A line that needs neither a shell nor a process of its own runs in this one,
 * which is faster.
 */
async function run(line: string, onOutput: (text: string) => void = () => undefined): Promise<string> {
  if (isServer(line) || /[<>|']|^cp /.test(line)) return terminal.type(line)
  // `group watch` runs until Ctrl-C, which follows its first output.
  let interrupt!: () => void
  const interrupted = new Promise<void>((resolve) => (interrupt = resolve))
  const [exit, ...printed] = await millrace(
    (line.includes('--bootstrap') ? terminal.localize(line) : line).replace('millrace ', ''),
    undefined,
    {
      ...(line.includes(' watch ') && { interrupt: interrupted }),
      onOutput: (text) => {
        interrupt()
        onOutput(text)
      },
    },
  )
  const error = ERRORS.get(line)
  if (error !== undefined) expect(printed.join('\n')).toContain(error)
  // The exit code of `doctor` depends on the machine.
  else if (line !== 'millrace doctor') expect([exit, ...printed], line).toContain('exit 0')
  return printed.filter((each) => !each.startsWith('! ')).join('\n')
}

/** Brings about the state that the page assumes for a line. */
async function prepare(line: string): Promise<void> {
  if (line === 'millrace transaction list') {
    const client = await Client.connect(terminal.port)
    await write(client, await initProducer(client, 'checkout-7'), 'orders', [[0, 'a kettle']])
    client.close()
  }
  if (line.startsWith('millrace format')) await removeDirectory('millrace')
  if (line.startsWith('millrace log check')) await terminal.type('kill -TERM "$PID"')
}

test('a single broker does what the page says', async () => {
  const settings = {
    'node.id': 1,
    'log.dirs': `${terminal.directory}/millrace`,
    ...(await soleController(terminal.port)),
  }
  terminal.write('server.properties', propertiesOf(settings).join('\n'))
  const own = steps.filter(({ needsCluster }) => !needsCluster)
  // The first server of the page starts last, and stays for the other commands.
  const [first, ...others] = own.filter(({ line }) => isServer(line))
  for (const { line } of others) {
    terminal.expectOutput(line, await run(line), first!.expected)
    await terminal.type('kill -TERM "$PID"')
  }
  for (const { line, expected } of own.filter((step) => !others.includes(step))) {
    await prepare(line)
    terminal.expectOutput(line, await run(line), expected)
  }
})

test('a cluster does what the page says', async () => {
  const [first, ...others] = steps.filter(({ needsCluster }) => needsCluster)
  terminal.expectOutput(first!.line, await run(first!.line), first!.expected)
  for (const distance of [10, 11, 12]) {
    expect((await fetch(`http://127.0.0.1:${terminal.port + distance}/console/`)).status).toBe(200)
  }
  await run("echo 'a kettle' | millrace produce created")
  expect(await run('millrace topic list')).toMatch(/^created +1 +3 /m)
  await run('millrace topic delete created')
  await run('millrace topic create orders --partitions 3 --replication-factor 1')
  for (const { line, expected } of others) {
    const output = await run(line, (text) => text.startsWith('stop node 3 now') && process.kill(pidOfNode(3)))
    terminal.expectOutput(line, output, expected)
  }
  terminal.node.signal('SIGINT')
  expect(await terminal.node.exited).toBe(0)
})

test('the lines that `cluster try --secure` prints work', async () => {
  const [, data, ...advice] = (await run('millrace cluster try --secure --nodes 1 -o millrace.shards=1'))
    .trim()
    .split('\n')
    .slice(0, -1)
  expect((await terminal.attempt('millrace topic list')).stderr).toContain('TLS')
  expect(data).toContain('their data is deleted at the end')
  expect(advice).toHaveLength(5)
  for (const line of advice) await run(line.replace(/^(as [a-z ]+:)? +/, ''))
  expect(await terminal.node.stop()).toBe(0)
})

function pidOfNode(node: number): number {
  return Number(/their pids: ([ \d]+)/.exec(terminal.node.output)![1]!.split(' ')[node - 1])
}

test('the page, or that of a feature, has an example of every command', () => {
  const lines = [
    'command',
    'records',
    'administration',
    'schemas',
    'tiered-storage',
    'restore',
    'queues',
    'mirroring',
    'balancing',
    'operating',
    'bad-disk',
    'growth',
    'disks',
    'tables',
    'install',
  ]
    .flatMap((page) => parseBlocks(`docs/${page}.md`))
    .flatMap((block) => block.lines)
  expect([...leafCommands().keys()].filter((name) => !lines.some((line) => line.includes(name)))).toEqual([])
})
