// Measures how long a thread's event loop stalls, and what its heap holds. thread-watch.ts preloads this file into
// every thread of a broker. It is JavaScript because the TypeScript loader would add a thread and change the figures.
//
// Only the thread's CPU time counts, so the figures are the same on a busy machine.
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { BroadcastChannel, isMainThread, threadId } from 'node:worker_threads'

const TICK_MS = 2

export class ThreadWatch {
  #lastMs = cpuMs()
  #longestMs = 0

  constructor() {
    setInterval(() => this.#tick(), TICK_MS).unref()
  }

  takeStallMs() {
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

export function heapBytes() {
  // One collection can release objects that only the next one frees.
  for (let before = Number.POSITIVE_INFINITY; ;) {
    globalThis.gc()
    const { heapUsed } = process.memoryUsage()
    if (heapUsed > before * 0.999) return heapUsed
    before = heapUsed
  }
}

function cpuMs() {
  return Number(readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ')[0]) / 1e6
}

function respond(watch, directory) {
  const { id, withHeap } = JSON.parse(readFileSync(join(directory, 'request'), 'utf8'))
  const result = { stallMs: watch.takeStallMs(), heapBytes: withHeap ? heapBytes() : 0 }
  watch.takeStallMs()
  const path = join(directory, `result-${id}-${isMainThread ? 'control' : roleOf(process.argv[1])}-${threadId}`)
  writeFileSync(`${path}.part`, JSON.stringify(result))
  renameSync(`${path}.part`, path)
}

function roleOf(program = '') {
  return program.includes('shard-worker') ? 'shard' : 'other'
}

const directory = process.env.MILLRACE_WATCH
if (directory !== undefined) {
  const watch = new ThreadWatch()
  const channel = new BroadcastChannel('thread-probe')
  channel.unref()
  channel.onmessage = () => respond(watch, directory)
  if (isMainThread) {
    process.on('SIGUSR2', () => {
      channel.postMessage(null)
      respond(watch, directory)
    })
  }
}
