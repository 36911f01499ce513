// A host may terminate the thread that has our files. That must not end the process, and the thread's open files are
// closed.
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { realDisk } from '../../../src/base/lib/real-env.ts'

const directory = mkdtempSync(join(tmpdir(), 'millrace-terminated-'))
afterAll(() => rmSync(directory, { recursive: true }))

test('threads are terminated in the midst of calls to the disk', async () => {
  const inWorker = `(async () => {
    const { parentPort, workerData: [module, path] } = await import('node:worker_threads')
    const { realDisk } = await import(module)
    const file = await realDisk.open(path, 'write')
    parentPort.postMessage('at work')
    for (let i = 0; i < 20_000; i++) [file.size(), realDisk.open(path + '-missing', 'read').catch(() => undefined)]
  })()`
  const program = `const { Worker } = require('node:worker_threads')
    const { readdirSync } = require('node:fs')
    const terminate = async () => {
      const worker = new Worker(${JSON.stringify(inWorker)}, { eval: true, workerData: process.argv.slice(1) })
      await new Promise((resolve, reject) => worker.once('message', resolve).on('error', reject))
      await worker.terminate()
      return readdirSync('/proc/self/fd').length
    }
    terminate().then(async (before) => {
      for (let i = 0; i < 10; i++) await terminate()
      console.log(await terminate() - before, 'files are left open')
    })`
  const module = new URL('../../../dist/base/lib/real-env.js', import.meta.url).href
  const said = await promisify(execFile)(process.execPath, ['-e', program, module, join(directory, 'busy')])
  expect(said).toEqual({ stdout: '0 files are left open\n', stderr: '' })
})

test('a file is closed once, after the calls in flight; later calls never reach the file that has its descriptor now', async () => {
  const file = await realDisk.open(join(directory, 'first'), 'write')
  const { descriptor } = file
  await Promise.all([file.write(new Uint8Array(1 << 20), 0), file.sync(), file.close(), file.close()])
  expect(await realDisk.sizeOf(file.path)).toBe(1 << 20)
  const next = await realDisk.open(join(directory, 'next'), 'write')
  expect([file.descriptor, next.descriptor]).toEqual([-1, descriptor])
  await expect(file.write(new Uint8Array(1), 0)).rejects.toMatchObject({ operation: 'write', code: 'EBADF' })
  await file.close()
  expect(await next.size()).toBe(0)
  await next.close()
})
