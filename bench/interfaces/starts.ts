// The part `starts`: the CPU of short commands beside a bare Node, and that of brokers, engines and clusters beside an
// earlier build. Each side starts twice before it is measured, which fills its cache of compiled code.
import { basename, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { millraceCommand, startBroker } from '../../test/kit/broker-process.ts'
import { runToEnd } from '../../test/kit/run.ts'
import { builtFolder } from '../before/builds.ts'
import { say, tableHead, tableRow } from '../compare/page.ts'
import { takePairs } from '../compare/pairs.ts'
import { spreadOf, spreadText } from '../compare/statistics.ts'
import { timesOf } from '../lib/cpu-times.ts'
import type { PartOptions } from './options.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
/** It is the last build without a cache of compiled code. */
const BEFORE = 'ec98e24f'
const WARM_UPS = 2
/** Node reads these authorities at each start, which would hide the difference. */
const ENVIRONMENT = { NODE_EXTRA_CA_CERTS: '' }

const ENGINE = `
  const engine = await millrace.Engine.open({ dir: process.argv[1] })
  await (await engine.topic('lines')).append(0, { value: 'a line' })
  await engine.close()`
const BROKER = 'await (await millrace.Broker.start({ memory: true })).close()'
const SECOND_CLUSTER = `
  const startAndClose = async () => (await millrace.Cluster.start({ memory: true })).close()
  await startAndClose()
  const before = process.cpuUsage()
  await startAndClose()
  const { user, system } = process.cpuUsage(before)
  console.log((user + system) / 1e6)`

/** Starts once, and resolves to the CPU seconds. */
type Start = () => Promise<number>

export async function compareStarts({ before: given, samples, rows, directory }: PartOptions): Promise<void> {
  const before = given === null ? BEFORE : basename(given)
  const earlier = given ?? builtFolder(BEFORE)
  let directories = 0
  const newDirectory = () => join(directory, `start-${directories++}`)
  const broker = await startBroker({ directory: newDirectory() })
  try {
    const command = (...words: string[]) => millraceCommand([...words, '--bootstrap', `127.0.0.1:${broker.port}`])
    await runToEnd(command('topic', 'create', 'lines'))
    const besideNode = (name: string, words: string[]) => ({
      name,
      peer: 'a bare Node',
      ours: () => cpuSecondsOf(command(...words), 'a line\n'),
      theirs: () => cpuSecondsOf([process.execPath, '-e', '']),
    })
    const besideEarlier = (name: string, start: (release: string) => Promise<number>) => ({
      name,
      peer: before,
      ours: () => start(ROOT),
      theirs: () => start(earlier),
    })
    const contests = [
      besideNode('millrace topic list', ['topic', 'list']),
      besideNode('millrace status', ['status']),
      besideNode('millrace produce, one line', ['produce', 'lines']),
      besideEarlier('millrace start and stop', (release) => {
        const settings = { 'log.dirs': newDirectory(), listeners: 'PLAINTEXT://127.0.0.1:0' }
        return cpuSecondsOf(millraceCommand(['start', '--until-stdin-ends'], settings, { release }))
      }),
      besideEarlier('Engine.open, append and close', (release) =>
        cpuSecondsOf([...programOf(release, ENGINE), newDirectory()]),
      ),
      besideEarlier('Broker.start and close', (release) => cpuSecondsOf(programOf(release, BROKER))),
      besideEarlier('A second Cluster.start and close', async (release) =>
        Number(await runToEnd(programOf(release, SECOND_CLUSTER), { env: ENVIRONMENT })),
      ),
    ]
    say('\n## Starts\n', 'CPU in ms.\n', tableHead('start', 'peer', 'millrace', 'the peer', 'millrace / peer'))
    for (const { name, peer, ours, theirs } of contests.filter(({ name }) => rows.test(name))) {
      const { oursMs, theirsMs, ratio } = await compare(ours, theirs, samples)
      say(tableRow(name, peer, ...[oursMs, theirsMs, ratio].map(spreadText)))
    }
  } finally {
    await broker.kill()
  }
}

function programOf(release: string, text: string): string[] {
  const url = pathToFileURL(join(release, 'dist/esm/index.js'))
  return [process.execPath, '--input-type=module', '-e', `import * as millrace from ${JSON.stringify(url)}\n${text}`]
}

function cpuSecondsOf(command: readonly string[], input = ''): Promise<number> {
  return timesOf(command, { input, env: ENVIRONMENT })
}

async function compare(ours: Start, theirs: Start, pairs: number) {
  for (let left = WARM_UPS; left > 0; left--) for (const start of [ours, theirs]) await start()
  const sampler = (start: Start) => async () => ({ values: { ms: (await start()) * 1000 } })
  const [taken] = await takePairs({ pairs, ours: sampler(ours), peers: [{ run: 0, sample: sampler(theirs) }] })
  const times = taken!.pairs.map((pair) => ({ ours: pair.ours.values.ms!, theirs: pair.theirs.values.ms! }))
  return {
    oursMs: spreadOf(times.map(({ ours }) => ours)),
    theirsMs: spreadOf(times.map(({ theirs }) => theirs)),
    ratio: spreadOf(times.map(({ ours, theirs }) => ours / theirs)),
  }
}
