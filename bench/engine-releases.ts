// How does the engine compare with that of release 0.2.0?
//
//   node --import ./scripts/typescript.mjs bench/engine-releases.ts [--samples 3] [--seconds 2] [--keep]
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { removeDirectory, temporaryDirectory } from '../test/kit/directories.ts'
import { runToEnd } from '../test/kit/run.ts'
import { installRelease, RELEASES } from '../test/verify/lib/releases.ts'
import { describeMachine } from './compare/machine.ts'
import { keepPage, machineLines, say, tableHead, tableRow } from './compare/page.ts'
import { spreadOf, spreadText } from './compare/statistics.ts'

const ROWS = [
  'to a tailing reader, p50 ms',
  'p99',
  'appendDurable, 64 at once, records/s',
  'append, records/s',
  'its CPU, ns a record',
]

const { values: given } = parseArgs({
  options: {
    samples: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
    keep: { type: 'boolean', default: false },
  },
})
const directory = temporaryDirectory('engine-releases')
const sides = [join(import.meta.dirname, '..'), installRelease(RELEASES[2]!.commit)]
const samples = sides.map((): number[][] => [])

say(
  '# The engine beside release 0.2.0\n',
  `Records of 100 bytes in one partition, with default options. Samples: ${given.samples}.\n`,
)
say(...machineLines(describeMachine(directory)), '', tableHead('load', 'millrace', '0.2.0'))
for (let round = 0; round < Number(given.samples); round++) {
  for (const [i, side] of sides.entries()) {
    const command = [process.execPath, join(import.meta.dirname, 'engine/sample.mjs'), side, directory, given.seconds]
    samples[i]!.push(JSON.parse(await runToEnd(command).finally(() => removeDirectory(directory))))
  }
}
for (const [i, row] of ROWS.entries())
  say(tableRow(row, ...samples.map((all) => spreadText(spreadOf(all.map((each) => each[i]!))))))
if (given.keep) keepPage('engine-releases')
