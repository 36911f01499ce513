// How long does a thread stand still, and what does its heap hold? A script watches its own thread with `ThreadWatch`. Loaded into a
// broker by `--import`, it watches each thread, and answers `readThreads` from outside.
//
// Only the time counts that the thread itself computed for: the figures are the same on a machine that others keep busy.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BroadcastChannel, isMainThread, threadId } from 'node:worker_threads'

const TICK_MS = 2
const ANSWER_MS_MAX = 30_000
const DIRECTORY = 'MILLRACE_WATCH'

export class ThreadWatch {
  #lastMs = cpuMs()
  #longestMs = 0

  constructor() {
    setInterval(() => this.#tick(), TICK_MS).unref()
  }

  /** The longest time without a turn of the loop since the last call. */
  takeStandStillMs() {
    this.#tick()
    const longestMs = this.#longestMs
    this.#longestMs = 0
    return longestMs
  }

  #tick() {
    const nowMs = cpuMs()
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastMs)
    this.#lastMs = nowMs
  }
}

/** Node must have `--expose-gc`. What one collection lets go of may hold more, which the next one finds. */
export function heapBytes() {
  for (let before = Number.POSITIVE_INFINITY; ; ) {
    globalThis.gc()
    const { heapUsed } = process.memoryUsage()
    if (heapUsed > before * 0.999) return heapUsed
    before = heapUsed
  }
}

/** How long the thread has computed since it began. */
function cpuMs() {
  return Number(readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ')[0]) / 1e6
}

/** For `startBroker`: `directory` is empty, and the broker's alone. */
export function watched(directory) {
  return { nodeArguments: ['--expose-gc', '--import', import.meta.url], environment: { [DIRECTORY]: directory } }
}

let questions = 0

/**
 * Asks a broker that `watched` goes for. Resolves to `{ standStillMs, heapBytes }` of the control thread, then of each shard.
 * Without `withHeap` no heap is collected, and `heapBytes` is null.
 */
export async function readThreads(broker, directory, shards, withHeap = false) {
  const id = `${++questions}`
  writeFileSync(join(directory, 'question'), JSON.stringify({ id, withHeap }))
  broker.signal('SIGUSR2')
  const deadlineMs = performance.now() + ANSWER_MS_MAX
  // The shards are the first workers. Other workers answer too, and may be sooner.
  const paths = Array.from({ length: 1 + shards }, (_, thread) => join(directory, `answer-${id}-${thread}`))
  for (;;) {
    const missing = paths.filter((path) => !existsSync(path))
    if (missing.length === 0) return paths.map((path) => JSON.parse(readFileSync(path, 'utf8')))
    if (performance.now() > deadlineMs) throw new Error(`no answer in ${missing.join(', ')}`)
    await sleep(5)
  }
}

function answer(watch, directory) {
  const { id, withHeap } = JSON.parse(readFileSync(join(directory, 'question'), 'utf8'))
  const standStillMs = watch.takeStandStillMs()
  const content = { standStillMs, heapBytes: withHeap ? heapBytes() : null }
  watch.takeStandStillMs()
  const path = join(directory, `answer-${id}-${threadId}`)
  writeFileSync(`${path}.part`, JSON.stringify(content))
  renameSync(`${path}.part`, path)
}

const directory = process.env[DIRECTORY]
if (directory !== undefined) {
  const watch = new ThreadWatch()
  const channel = new BroadcastChannel(DIRECTORY)
  channel.unref()
  channel.onmessage = () => answer(watch, directory)
  if (isMainThread) {
    process.on('SIGUSR2', () => {
      channel.postMessage(null)
      answer(watch, directory)
    })
  }
}
