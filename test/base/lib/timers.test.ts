import { expect, test } from 'vitest'
import { run } from '../../kit/run.ts'

const TIMERS = new URL('../../../src/base/lib/timers.ts', import.meta.url).href

// Node warns only once in a process, so this needs one of its own.
test('a timer whose deadline has passed fires, and prints no warning', async () => {
  const program = `import { setTimeout } from '${TIMERS}'; setTimeout(() => console.log('fired'), -5)`
  const ended = await run([process.execPath, '--input-type=module', '--eval', program])
  expect(ended).toMatchObject({ code: 0, stdout: 'fired\n', stderr: '' })
})
