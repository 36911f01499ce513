// Look-ups of dead nodes may take long to fail. A command neither waits for them, nor lets them delay the look-up of a
// live node.

import { execFile } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { startBroker } from '../kit/broker-process.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { Names } from '../kit/names.ts'
import { killNodes } from '../kit/node-process.ts'

const PROGRAM = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))

test('status reports and exits while the look-ups of two nodes hang', async () => {
  const base = temporaryDirectory('names')
  onTestFinished(() => killNodes().then(() => rm(base, { recursive: true })))
  const names = new Names(base)
  for (const name of ['one.test', 'two.test']) names.set(name, 'silent')
  names.set('three.test', '127.0.0.1')
  const { port } = await startBroker({
    directory: join(base, 'data'),
    settings: { 'millrace.journal.bytes': 16 << 20 },
  })
  const bootstrap = ['one', 'two', 'three'].map((name) => `${name}.test:${port}`).join()
  const options = { env: { ...process.env, ...names.environment }, timeout: 60_000, killSignal: 'SIGKILL' as const }
  const words = [PROGRAM, 'status', '--timeout', '30', '--bootstrap', bootstrap]
  expect((await promisify(execFile)(process.execPath, words, options)).stdout).toContain('all is well')
})
