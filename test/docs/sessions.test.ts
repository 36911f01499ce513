// Runs the shell sessions of the manual that need one machine, block by block, and compares their output with the page.
// A block on any other page fails the last test.
import { spawnSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { removeDirectory } from '../kit/directories.ts'
import { killNodes, type NodeProcess } from '../kit/node-process.ts'
import { LocalTerminal } from './local-terminal.ts'
import { type Block, PAGES, parseBlocks, ROOT, readPage, runnerOf } from './manual.ts'
import { isServer } from './terminal.ts'

const pending = new Set(
  PAGES.flatMap((page) => parseBlocks(page)).filter((block) => runnerOf(block) === 'test/docs/sessions.test.ts'),
)
const directories: string[] = []
/** CI installs these. Without them, the sessions that use them are skipped. */
const hasTools = spawnSync('sh', ['-c', 'command -v kcat && command -v curl && command -v openssl']).status === 0

afterAll(async () => {
  await killNodes()
  await Promise.all(directories.map(removeDirectory))
})

/** The directory has the sample server.properties. */
async function session(page: string) {
  const terminal = await LocalTerminal.open()
  directories.push(terminal.directory)
  terminal.write('server.properties', terminal.localize(readPage('examples/server.properties')))
  let server: NodeProcess | undefined

  /** A reader stops a server before the next one takes its port. */
  async function type(...lines: readonly string[]): Promise<string> {
    let output = ''
    for (const line of lines) {
      if (isServer(line) && server?.isRunning) expect(await server.stop()).toBe(0)
      output = await terminal.type(line)
      if (isServer(line)) server = terminal.node
    }
    return output
  }

  async function untilCtrlC(line: string, expected: string): Promise<string> {
    const program = terminal.launch(line)
    await program.waitForOutput(new RegExp(`(.*\n){${expected.split('\n').length}}`))
    program.signal('SIGINT')
    expect(await program.exited).toBe(line.startsWith('curl') ? 'SIGINT' : 0)
    return program.output
  }

  /** A program is saved under the name in its first line. */
  async function playBlock({ language, lines, output: expected }: Block): Promise<string> {
    if (language === 'js') {
      terminal.write(lines[0]!.replace('// ', ''), terminal.localize(lines.join('\n')))
      return ''
    }
    expect(language).toBe('sh')
    const last = lines.at(-1)!
    await type(...lines.slice(0, -1))
    const output = await (/^(node|curl) .*until Ctrl-C/.test(last) ? untilCtrlC(last, expected!) : type(last))
    terminal.expectOutput(last, output, expected)
    return output
  }

  /** Runs the blocks under the heading, or all of the page. Resolves to the last output. */
  async function play(heading?: string): Promise<string> {
    let output = ''
    for (const block of pending) {
      if (block.page !== page || (heading ?? block.heading) !== block.heading) continue
      output = await playBlock(block)
      pending.delete(block)
    }
    return output
  }

  return { terminal, type, play }
}

test.runIf(hasTools).concurrent('the README produces, consumes and starts a cluster', async () => {
  const { terminal, type, play } = await session('README.md')
  await type('millrace start')
  await play()
  expect(await type('curl -fL -H "Accept: text/html" http://127.0.0.1:9644/')).toContain('<html')
  expect(await terminal.node.stop()).toBe(0)
})

test.concurrent.each(['docs/node-client.md', 'docs/node-service.md'])(
  'the programs of %s print what it shows',
  async (page) => {
    const { terminal, play } = await session(page)
    mkdirSync(join(terminal.directory, 'node_modules'))
    symlinkSync(ROOT, join(terminal.directory, 'node_modules/millrace'))
    await play()
  },
)

test.runIf(hasTools).concurrent('the example service streams a change of an order', async () => {
  const { terminal, play } = await session('docs/browser-streams.md')
  symlinkSync(join(ROOT, 'examples'), join(terminal.directory, 'examples'))
  terminal.environment.MILLRACE_BOOTSTRAP = ''
  terminal.environment.PORT = new URL(terminal.localize('http://127.0.0.1:3000')).port
  await play()
})

test.concurrent('the kafkajs programs produce, consume and commit', async () => {
  const { terminal, play } = await session('docs/kafkajs.md')
  mkdirSync(join(terminal.directory, 'node_modules'))
  symlinkSync(join(ROOT, 'node_modules/kafkajs'), join(terminal.directory, 'node_modules/kafkajs'))
  await play()
})

test.concurrent('a schema is registered, used by a Node program and the command, and evolved', async () => {
  const { terminal, play } = await session('docs/schemas.md')
  symlinkSync(join(ROOT, 'node_modules'), join(terminal.directory, 'node_modules'))
  await play()
})

test.concurrent('a topic is tiered, and restored from a copy of the store', async () => {
  await (await session('docs/tiered-storage.md')).play()
})

test.concurrent('a deleted topic is restored from the store', async () => {
  const { type, play } = await session('docs/restore.md')
  await type(
    'mkdir history',
    'echo "millrace.tier.url=file://$PWD/history" >> server.properties',
    'millrace start server.properties -o millrace.tier.roll.ms=1000 -o remote.log.manager.task.interval.ms=500',
    'millrace topic create orders --partitions 1 --config remote.storage.enable=true',
    "echo 'a kettle' | millrace produce orders",
    "until millrace status | grep ', 0 not yet'; do sleep 1; done",
    'millrace topic delete orders',
    // The store learns of the deletion a moment later.
    'while millrace tier list server.properties | grep " no "; do sleep 0.5; done',
  )
  await play()
  expect(await type('millrace consume orders --until-end')).toBe('a kettle\n')
})

test.concurrent('a restore brings back records, configs and committed offsets as they were at the backup', async () => {
  const { type, play } = await session('docs/backup.md')
  const records = (topic: string) =>
    type(`millrace consume ${topic} --until-end --show partition,time,headers,key | sort`)
  await type(
    'millrace start server.properties',
    'millrace topic create orders --config retention.ms=86400000',
    'seq 100 | sed "s/.*/&:&/" | millrace produce orders --key-separator : --header from=shop',
    'millrace consume orders --group readers --count 40',
  )
  const before = await records('orders')
  expect(before.split('\n')).toHaveLength(101)
  await play('Back up a node')
  await type('millrace topic delete orders')
  await play('Restore a node')
  expect(await records('orders')).toBe(before)
  expect(await type('millrace config describe --topic orders')).toContain('86400000')
  expect(await type('millrace consume orders --group readers --until-end | wc -l')).toBe('60\n')
  await play('Export a topic')
  expect(await records('orders-restored')).toBe(before)
})

test.concurrent('a queue delivers, rejects, delays and orders records', async () => {
  const { terminal, type, play } = await session('docs/queues.md')
  mkdirSync(join(terminal.directory, 'node_modules'))
  symlinkSync(ROOT, join(terminal.directory, 'node_modules/millrace'))
  await type('millrace start')
  await play()
  expect(await type('millrace consume dlq.jobs --count 2 --from beginning')).toBe('one\nsix\n')
})

test.concurrent('a group has a forecast, a history and configs, and a topic has a hot key', async () => {
  await (await session('docs/groups.md')).play()
})

test.concurrent('a topic grows, and a group waits for its parents', async () => {
  const { type, play } = await session('docs/growth.md')
  await type('millrace start -o group.initial.rebalance.delay.ms=0')
  await play()
})

test.concurrent('a key is looked up', async () => {
  const { type, play } = await session('docs/tables.md')
  await type('millrace start')
  await play()
})

test.runIf(hasTools).concurrent('a scrape has the lag of a group', async () => {
  await (await session('docs/metrics.md')).play()
})

test.runIf(hasTools).concurrent('the console takes its token and serves its API', async () => {
  await (await session('docs/console.md')).play()
})

test.concurrent('an option overrides the sample server.properties, and a setting changes at runtime', async () => {
  const { type, play } = await session('docs/settings.md')
  await play()
  expect(await type('millrace config describe --broker 1')).toMatch(/^log\.retention\.hours +24 /m)
})

test.runIf(hasTools).concurrent('an operator scrapes metrics and holds retention', async () => {
  const { type, play } = await session('docs/operating.md')
  await play('Run as a service')
  expect(await play('Monitoring and alerts')).toContain('millrace_shard_up{shard="0"} 1')
  await type('millrace topic create orders')
  await play('Hold retention for consumer groups')
})

test.concurrent('replicas move between disks, and a disk is emptied and replaced', async () => {
  const { terminal, type, play } = await session('docs/disks.md')
  for (const heading of ['Several disks', 'Move a replica', 'Empty a directory']) await play(heading)
  expect(await terminal.node.stop()).toBe(0)
  const quorum = 'node.id=1\ncontroller.quorum.voters=1@127.0.0.1:19092\ncontroller.listener.names=CONTROLLER\n'
  const file = `${quorum}listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:19092\nlog.dirs=first,second\n`
  terminal.write('server.properties', terminal.localize(file))
  await type('millrace format --cluster-id 5L6g3nShT-eMCtK--X86sw --config server.properties', 'rm -r second')
  expect(await play('Replace a disk')).toMatch(/formatted \S+second/)
})

test.concurrent('one broker mirrors another', async () => {
  const { terminal } = await session('docs/mirroring.md')
  const block = [...pending].find(({ page }) => page === 'docs/mirroring.md')!
  terminal.expectOutput(block.lines.at(-1)!, await terminal.type(...block.lines), block.output)
  pending.delete(block)
})

test.runIf(hasTools)('no block is left that nothing has run', () => {
  expect([...pending]).toEqual([])
})
