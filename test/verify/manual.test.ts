// Runs the scripts that play the manual's pages. The longest come first, so that both cores stay busy to the end.
import { test } from 'vitest'
import { PAGES, parseBlocks, runnerOf } from '../docs/manual.ts'
import { hasKafka } from '../kit/kafka.ts'
import { hasProgram, run } from '../kit/run.ts'
import { networksMissing } from './lib/test-network.ts'
import { typescriptCommand } from './lib/verify.ts'

const TIMEOUT_SECONDS = 900
const HOSTS_PARTS = ['failures', 'migration', 'tiering', 'backup', 'ranApart', 'growth', 'tryOut', 'docker', 'nat']
const PLAYS = [
  'mirror-sites --part drill',
  'secure-rolling',
  'kubernetes',
  'mirror-sites --part migration',
  ...HOSTS_PARTS.map((part) => `hosts --small --part ${part}`),
  'secure-hosts',
  'clone --small',
  'queue-worker',
  'controller-changes',
]
/** These have no page, but take as long as a play. */
const HISTORIES = ['upheaval --small', 'damage --small', 'damage --small --alone']
const isEquipped = hasKafka && networksMissing() === null && ['nft', 'kcat', 'micromamba', 'go'].every(hasProgram)

test('every script that has blocks of the manual is played', ({ expect }) => {
  const runners = PAGES.flatMap((page) => parseBlocks(page)).map(runnerOf)
  const scripts = runners.flatMap((runner) => /^test\/verify\/([\w-]+)/.exec(runner)?.[1] ?? [])
  expect(new Set(PLAYS.map((play) => play.split(' ')[0]))).toEqual(new Set(scripts))
})

test.runIf(isEquipped).concurrent.for([...HISTORIES, ...PLAYS])(
  'verify %s',
  { timeout: 0 },
  async (play, { expect }) => {
    const [name, ...flags] = play.split(' ')
    const command = typescriptCommand(new URL(`${name}.ts`, import.meta.url), ...flags)
    const { code, stdout, stderr } = await run(command, { timeoutSeconds: TIMEOUT_SECONDS })
    // A report keeps only the beginning of a message, so the cause comes first.
    const output = `${stdout}${stderr}`
    const [cause = ''] = /^ *FAIL .*/m.exec(output) ?? []
    expect(code, `${cause}\n${output.slice(-6000)}`).toBe(0)
  },
)
