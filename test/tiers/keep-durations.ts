// Writes test/durations.json from the last passes on this machine: `npm run test:durations`, after `.ci/run`.
// What has not run here keeps its time.
import { writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { DURATIONS_MS, GATE_FILES, QUICK_FILES, TEST_FOLDER } from './files.ts'
import { GATE_SCRIPTS } from './gate-parts.ts'
import { readHistory } from './history.ts'
import { LONG_PARTS } from './long-parts.ts'

const history = readHistory()
const names = [...QUICK_FILES, ...GATE_FILES, ...[...GATE_SCRIPTS, ...LONG_PARTS].map(({ name }) => name)]
const ms = Object.fromEntries(names.sort().map((name) => [name, history[name]?.ms ?? DURATIONS_MS[name]]))
const machine = `${cpus().length} cores of ${cpus()[0]!.model}, Node ${process.version}`
writeFileSync(join(TEST_FOLDER, 'durations.json'), `${JSON.stringify({ machine, ms }, null, 2)}\n`)
