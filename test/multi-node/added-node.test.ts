// Adds a fourth node by the steps of docs/cluster.md, and compares what the manual shows of that cluster: its load, a
// drain, and its status while a node is down.
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { type Block, parseBlocks, patternOf, runnerOf } from '../docs/manual.ts'
import { Terminal } from '../docs/terminal.ts'
import { ClusterPage } from '../kit/cluster-page.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePorts } from '../kit/ports.ts'
import { retry } from '../kit/until.ts'

const directory = temporaryDirectory('added-node')
const ports = await freePorts(8)
const page = new ClusterPage()

afterAll(() => killNodes().then(() => removeDirectory(directory)))

function blocksOf(path: string): Block[] {
  return parseBlocks(path).filter((block) => runnerOf(block) === 'test/multi-node/added-node.test.ts')
}

/** Each address of the manual becomes a free port on loopback. */
function localize(text: string): string {
  return text.replace(/node-(\d):(9092|9093)/g, (_, id, port) => `127.0.0.1:${ports[2 * (id - 1) + (port - 9092)]}`)
}

/** Leaves out the widths of columns, the outcome of elections, and how full the machine's disk is. */
function comparable(text: string): string {
  return text
    .replace(/ +/g, ' ')
    .replace(/\d is active in epoch \d+/, 'is active')
    .replace(/^( \d serves( \d+){5}) \d+$/gm, '$1')
    .trimEnd()
}

function hostWith(id: number, file: string): Terminal {
  const host = new Terminal(join(directory, `node-${id}`))
  host.write('server.properties', localize(file).replace('/var/lib/millrace', 'data'))
  Object.assign(host.environment, {
    MILLRACE_BOOTSTRAP: localize('node-1:9092'),
    XDG_CONFIG_HOME: host.directory,
    // These only save time.
    KAFKA_MILLRACE_SHARDS: '1',
    KAFKA_MILLRACE_JOURNAL_BYTES: `${16 << 20}`,
  })
  return host
}

/** Repeats the command until the cluster has settled, and prints what the page shows. */
function expectOutput(host: Terminal, { lines, output }: Block): Promise<void> {
  return retry(async () => {
    const { stdout } = await host.attempt(lines.join('\n'))
    // On a busy machine, lines of progress may come first.
    expect(comparable(stdout)).toMatch(patternOf(`…${comparable(localize(output!))}`))
  })
}

test('a fourth node joins and gets its share, and the commands print what the manual shows', async () => {
  const hosts = [1, 2, 3].map((id) => hostWith(id, page.fileOf(id)))
  for (const [i, host] of hosts.entries()) await host.type(...page.commandsOf(i + 1))
  await retry(() => hosts[0]!.shell('millrace status'))
  await hosts[0]!.shell('millrace topic create orders --partitions 8')

  const [file, start, ...checks] = blocksOf('docs/cluster.md')
  const added = hostWith(4, file!.lines.join('\n'))
  await added.type(...start!.lines)
  for (const block of [...checks, ...blocksOf('docs/balancing.md')]) await expectOutput(added, block)

  await hosts[2]!.node.stop()
  for (const block of blocksOf('docs/troubleshooting.md')) await expectOutput(added, block)
})
