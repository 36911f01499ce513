import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { runSmall } from './run-small.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

test.each([
  ['starts', ['--before', ROOT], /^\|[^|]+\|[^|]+\|( [\d.,]+ \|){3}$/gm, 7],
  ['lines', [], /^\| (produce|consume) (small|large) \w+ \|( [\d.,]+ \|){3}$/gm, 16],
  ['sends', [], /^\| send (small|large) \w+ \|( [\d.,]+ \|){2}$/gm, 4],
])(
  'the part %s of bench/interfaces.ts',
  async (part, flags, row, count) => {
    expect((await runSmall('interfaces.ts', '--only', part, ...flags)).match(row)).toHaveLength(count)
  },
  300_000,
)
