// A thread for reactor-loop.test.ts, whose reactor owns it. A message names an action, and the response is its result.
//
// Lateness is counted in ticks that began when a callback was due already, so it does not depend on the machine's
// speed.
import { stat } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { parentPort, workerData } from 'node:worker_threads'

const { addonPath, isBusy, posted } = workerData
const addon = createRequire(import.meta.url)(addonPath)
const { COUNTER_WORDS, WAIT_NONE } = addon.constants

const tables = {
  arenas: [new Uint8Array(new SharedArrayBuffer(1 << 20))],
  own: 0,
  blockHolders: new Int32Array(16),
  blockBytes: 1 << 16,
  window: new Int32Array(4).fill(-1),
  openedWindow: new Int32Array(4).fill(-1),
  events: new Int32Array(4096),
  sends: new Int32Array(4096),
  counters: new Int32Array(COUNTER_WORDS),
  frameBytesMax: 1e6,
  outputBytesMax: 1e6,
  outputBytesHigh: 1e5,
  heldOutputBytesMax: 1e9,
  connectionsMax: 10,
  firstFrameBytesMax: 1e6,
  firstFrameMs: 1e6,
  progressMs: 1e6,
  idleMs: 1e6,
  ownsThread: true,
}

let ticks = 0
let lateTicks = 0
let isDue = () => false
const inNextTick = []
const reactor = new addon.Reactor(tables, () => {
  ticks++
  if (isDue()) lateTicks++
  for (const action of inNextTick.splice(0)) action()
  reactor.flush(0, WAIT_NONE)
  if (isBusy) reactor.wake()
})

/** Resolves to what `action` returns in a tick. */
function inTick(action) {
  reactor.wake()
  return new Promise((resolve) => inNextTick.push(() => resolve(action())))
}

function lateness(schedule, isDueNow) {
  lateTicks = 0
  isDue = isDueNow
  return new Promise((resolve) => schedule(() => resolve(lateTicks)))
}

/** Resolves to the number of ticks until libuv has had two more turns, in which an idle reactor comes to rest. */
async function ticksOf(action) {
  const before = ticks
  await action()
  for (let turn = 0; turn < 2; turn++) await new Promise((resolve) => setTimeout(resolve, 1))
  return ticks - before
}

const actions = {
  timer: () =>
    inTick(() => {
      // libuv's clock has whole milliseconds, and may be a coarse one.
      let dueMs
      const schedule = (callback) => {
        setTimeout(callback, 3)
        dueMs = performance.now() + 3 + 2
      }
      return lateness(schedule, () => performance.now() > dueMs)
    }),
  immediate: () => inTick(() => lateness(setImmediate, () => true)),
  file: () => inTick(async () => (await stat(addonPath)).isFile()),
  expectMessage() {
    lateTicks = 0
    isDue = () => Atomics.load(posted, 0) === 1
  },
  message: () => lateTicks,
  rest: () => ticksOf(() => {}),
  wakeTwice: () =>
    ticksOf(() => {
      reactor.wake()
      reactor.wake()
    }),
  // No timer is set until the second tick has come, so only `wake` can cause it.
  wakeInTick: () => ticksOf(() => inTick(() => inTick(() => {}))),
  wakeAfterTick: () => ticksOf(() => inTick(() => {}).then(() => inTick(() => {}))),
  deadline: () =>
    new Promise((resolve) => {
      inNextTick.push(() => resolve(true))
      reactor.flush(0, 2)
    }),
  doorbell: () => reactor.doorbell,
  nextTick: () => new Promise((resolve) => inNextTick.push(() => resolve(true))),
  close: () => ticksOf(close),
  closeInTick: () => inTick(() => ticksOf(close)),
  letGo: () => parentPort.unref(),
  exit: () => process.exit(7),
  exitInTick: () => inTick(() => process.exit(7)),
  throwInTick: () =>
    inTick(() => {
      throw new Error('from a tick')
    }),
}

function close() {
  reactor.wake()
  reactor.close()
  reactor.wake()
}

parentPort.on('message', async (name) => parentPort.postMessage(await actions[name]()))
if (isBusy) reactor.wake()
parentPort.postMessage('ready')
