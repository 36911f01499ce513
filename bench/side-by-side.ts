// Measures a difference of a few per cent in CPU between builds or settings, which samples in turn cannot show on a
// machine whose speed drifts. All brokers run at the same time, each under the same open loop, so that the drift
// reaches them alike.
//
//    node --import ./scripts/typescript.mjs bench/side-by-side.ts [--before ../before] [--settings acls] [--samples 5]
//      [--small] [--keep]
//
// The first column is this build with its defaults, and the ratios are to it. `--settings` names settings of
// peers/millrace.ts.

import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { removeDirectory, temporaryDirectory } from '../test/kit/directories.ts'
import { runLoad } from './compare/load.ts'
import { describeMachine } from './compare/machine.ts'
import { keepPage, machineLines, say, tableHead, tableRow } from './compare/page.ts'
import { preciseCpuSeconds } from './compare/processes.ts'
import { spreadOf, spreadText } from './compare/statistics.ts'
import { start } from './peers/millrace.ts'

/** They are the variants of row 23, at rates that leave room for three brokers on two cores. */
const LOADS = {
  java: { connections: 12, inflight: 5, records: 16, recordBytes: 1000, rate: 16_000 },
  single: { connections: 100, inflight: 1, records: 1, recordBytes: 200, rate: 5000 },
}

const { values: given } = parseArgs({
  options: {
    before: { type: 'string' },
    settings: { type: 'string' },
    samples: { type: 'string', default: '5' },
    small: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
  },
})
const [samples, warmUpSeconds, seconds] = given.small ? [1, 1, 1] : [Number(given.samples), 30, 8]
const directory = temporaryDirectory('side-by-side')
const kinds = [
  { name: 'default', settings: 'default', release: undefined },
  ...(given.before === undefined ? [] : [{ name: 'before', settings: 'default', release: resolve(given.before) }]),
  ...(given.settings?.split(',') ?? []).map((settings) => ({ name: settings, settings, release: undefined })),
]
const servers = await Promise.all(
  kinds.map(({ settings, release }, i) => start({ directory: join(directory, `${i}`), settings }, release)),
)

say(
  '# Side by side\n',
  `The broker's CPU in µs per request with acks=all, and its ratio to the first column. ${samples} samples.\n`,
)
say(...machineLines(describeMachine(directory)), '', tableHead('load', ...kinds.map(({ name }) => name)))
for (const [topic, load] of Object.entries(LOADS)) {
  const sample = (seconds: number, create = 0) =>
    Promise.all(
      servers.map(async (server) => {
        const before = preciseCpuSeconds(server.pids)
        const { requests } = await runLoad(server, 'produce', {
          topic,
          partitions: 12,
          acks: -1,
          ...load,
          seconds,
          create,
        })
        return (1e6 * (preciseCpuSeconds(server.pids) - before)) / requests
      }),
    )
  await sample(warmUpSeconds, 1)
  const rows: number[][] = []
  while (rows.length < samples) rows.push(await sample(seconds))
  const cells = kinds.map((_, i) => spreadText(spreadOf(rows.map((row) => (i === 0 ? row[0]! : row[i]! / row[0]!)))))
  say(tableRow(topic, ...cells))
}
await Promise.all(servers.map((server) => server.stop()))
await removeDirectory(directory)
if (given.keep) keepPage('side-by-side')
