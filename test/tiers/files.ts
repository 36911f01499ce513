// Which tier runs a test file. Paths are relative to `test/`.
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import durations from '../durations.json' with { type: 'json' }
import quickTier from '../quick-tier.json' with { type: 'json' }

export const TEST_FOLDER = fileURLToPath(new URL('..', import.meta.url))

export const TEST_FILES = readdirSync(TEST_FOLDER, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.test.ts'))
  .sort()

export const QUICK_FILES: readonly string[] = quickTier

/** These play the pages of the manual that need only one host. */
export const MANUAL_FILES = [
  'docs/authentication.test.ts',
  'docs/command.test.ts',
  'docs/programs.test.ts',
  'docs/security.test.ts',
  'docs/sessions.test.ts',
  'examples/vitest.test.ts',
  'multi-node/added-node.test.ts',
  'multi-node/unasked-moves.test.ts',
  'services/tier/drill.test.ts',
]

/** Every other file is in the gate, except the benchmarks' own tests. */
export const GATE_FILES = TEST_FILES.filter(
  (path) => !QUICK_FILES.includes(path) && !MANUAL_FILES.includes(path) && !path.startsWith('bench/'),
)

/** The milliseconds that each file and each part took when it last passed. `npm run test:durations` writes them. */
export const DURATIONS_MS: Readonly<Record<string, number>> = durations.ms
