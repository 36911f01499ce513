// A reactor that owns its thread sleeps in libuv's place. All else on the thread must go on as before.
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import { describe, expect, onTestFinished, test } from 'vitest'
import { addonPath } from '../../../src/base/native/addon-path.ts'
import { loadNative } from '../../../src/base/native/load.ts'

const native = loadNative({ ...process.env, MILLRACE_NATIVE: 'on' })
const PROGRAM = fileURLToPath(new URL('./owning-worker.mjs', import.meta.url))
/**
 * One poll finds that libuv has work, and may still tick. A message may come just after it. A callback that had to wait
 * for the turn which a busy reactor gives anyway would be thousands of ticks late.
 */
const LATE_TICKS_MAX = 2

async function start(isBusy: boolean) {
  const posted = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(PROGRAM, { workerData: { addonPath: addonPath(), isBusy, posted } })
  onTestFinished(async () => void (await worker.terminate()))
  const exited = new Promise((resolve) => worker.on('exit', resolve))
  await once(worker, 'message')
  const ask = async (action: string) => {
    worker.postMessage(action)
    return (await once(worker, 'message'))[0]
  }
  return { worker, posted, exited, ask }
}

describe.each([
  { state: 'is idle', isBusy: false },
  { state: 'ticks without pause', isBusy: true },
])('while the reactor $state', ({ isBusy }) => {
  test('timers, immediates, files and messages are served at once', async () => {
    const { posted, ask } = await start(isBusy)
    for (let round = 0; round < 5; round++) {
      expect(await ask('timer')).toBeLessThanOrEqual(LATE_TICKS_MAX)
      expect(await ask('immediate')).toBeLessThanOrEqual(LATE_TICKS_MAX)
      expect(await ask('file')).toBe(true)
      Atomics.store(posted, 0, 0)
      await ask('expectMessage')
      const lateTicks = ask('message')
      Atomics.store(posted, 0, 1)
      expect(await lateTicks).toBeLessThanOrEqual(LATE_TICKS_MAX)
    }
    expect((await ask('rest')) > 0).toBe(isBusy)
  })

  test('it does not keep its thread alive', async () => {
    const { worker, exited } = await start(isBusy)
    worker.postMessage('letGo')
    expect(await exited).toBe(0)
  })

  test.each(['close', 'closeInTick'])('after %s it ticks no more, and the thread goes on', async (action) => {
    const { worker, exited, ask } = await start(isBusy)
    expect(await ask(action)).toBe(0)
    expect(await ask('rest')).toBe(0)
    worker.postMessage('letGo')
    expect(await exited).toBe(0)
  })

  test('terminate ends its thread', async () => {
    const { worker, ask } = await start(isBusy)
    await ask('rest')
    expect(await worker.terminate()).toBe(1)
  })

  test.each(['exit', 'exitInTick'])('%s ends its thread', async (action) => {
    const { worker, exited } = await start(isBusy)
    worker.postMessage(action)
    expect(await exited).toBe(7)
  })

  test('what a tick throws ends its thread', async () => {
    const { worker, exited } = await start(isBusy)
    worker.postMessage('throwInTick')
    expect(await once(worker, 'error')).toMatchObject([{ message: 'from a tick' }])
    expect(await exited).toBe(1)
  })

  test.each([
    ['process.exit(5)', 5],
    ['worker.unref()', 0],
  ])('%s on the main thread ends the process', (end, expected) => {
    const workerData = JSON.stringify({ addonPath: addonPath(), isBusy })
    const script = `
      const worker = new worker_threads.Worker(${JSON.stringify(PROGRAM)}, { workerData: ${workerData} })
      worker.once('message', () => worker.once('message', () => ${end}).postMessage('rest'))`
    const { status, stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8', timeout: 120_000 })
    expect({ status, stderr }).toEqual({ status: expected, stderr: '' })
  })
})

test('wake causes one tick: from outside a tick, from inside, and from a promise after it', async () => {
  const { ask } = await start(false)
  expect(await ask('wakeTwice')).toBe(1)
  expect(await ask('wakeInTick')).toBe(2)
  expect(await ask('wakeAfterTick')).toBe(2)
  expect(await ask('rest')).toBe(0)
})

test('its deadline and its doorbell end its sleep', async () => {
  const { worker, ask } = await start(false)
  expect(await ask('deadline')).toBe(true)
  const doorbell = await ask('doorbell')
  worker.postMessage('nextTick')
  expect(await ask('rest')).toBe(0)
  native.ringDoorbell(doorbell)
  expect(await once(worker, 'message')).toEqual([true])
})
