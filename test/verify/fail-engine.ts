// What does an embedded engine do when its disk fails or is full? A fault hits every system call that changes the disk,
// one for each engine, all in one process.
//
//   EIO      Calls in flight and later calls reject with a typed error, and there is one `error` event. The program is
//            otherwise unaffected. The next engine has all that was acknowledged. Only a file that can be made anew,
//            and does not open, is replaced without an error.
//   ENOSPC   An open engine waits for space or rejects records, and then continues. One that is opening or closing does
//            not wait but fails, and the next engine has all that was acknowledged.
//
//   npm run verify -- fail-engine [--error EIO|ENOSPC] [--small]
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { DiskFaults } from '../kit/disk-faults.ts'
import { run } from '../kit/run.ts'
import type { Outcome } from './faults/failing-engine.ts'
import { typescriptCommand, verify } from './lib/verify.ts'

const PROGRAM = new URL('./faults/failing-engine.ts', import.meta.url)
const SHOWN_MAX = 3

await verify('fail-engine', { error: { type: 'string' } }, async (flags, { directory, check, say }) => {
  const data = join(directory, 'data')
  mkdirSync(data)
  const faults = new DiskFaults(directory, data)
  for (const error of flags.error === undefined ? ['EIO', 'ENOSPC'] : [flags.error]) {
    for (const shards of ['0', '1']) {
      const step = flags.small ? '53' : '1'
      const command = typescriptCommand(PROGRAM, join(data, `${error}-${shards}`), error, shards, step)
      const { code, stdout, stderr } = await run(command, { env: faults.environment, timeoutSeconds: 600 })
      const outcomes = stdout.split('\n').flatMap((line): Outcome[] => (line === '' ? [] : [JSON.parse(line)]))
      const wrong = outcomes.filter((outcome) => outcome.wrong !== null)
      const phases = ['open', 'use', 'close'].map(
        (name) => `${outcomes.filter(({ phase }) => phase === name).length} in ${name}`,
      )
      const counts = `${outcomes.length} faults (${phases.join(', ')}), ${wrong.length} handled wrongly`
      check(wrong.length === 0, `${error}, ${shards} worker threads: ${counts}`)
      for (const outcome of wrong.slice(0, SHOWN_MAX)) say(JSON.stringify(outcome))
      check(code === 0 && outcomes.length > 0, `the program exits with ${code}`)
      if (code !== 0) say(stderr.slice(-2000))
    }
  }
})
