// The loads of `millrace perf send` and `millrace perf queue`.
import type { CallLoad, CallOptions } from './calls.ts'

/** The group outlasts the run, so it must neither hold the topic's records nor add a dead-letter topic. */
const SPARING = { from: 'end', holdRetention: false, deadLetterTopic: null, isolation: 'read_uncommitted' } as const

export interface SendOptions extends CallOptions {
  readonly keys: number
}

export interface QueueOptions extends CallOptions {
  readonly concurrency?: number
  readonly prefetch?: number
}

export function sendLoad(name: string, { keys, partitions }: SendOptions): CallLoad {
  return {
    latencyOf: 'send',
    async open(log, value) {
      const topic = await log.topic(name, { partitions })
      return (index) => topic.send({ key: keys === 0 ? null : `key-${index % keys}`, value })
    },
  }
}

/** A job's key tells which call waits for it. The jobs that an earlier run has left belong to none. */
export function queueLoad(name: string, { concurrency, prefetch, partitions }: QueueOptions): CallLoad {
  return {
    latencyOf: 'job',
    async open(log, value, fail) {
      const topic = await log.topic(name, { partitions })
      const run = crypto.randomUUID().slice(0, 8)
      const waiting = new Map<string, () => void>()
      const options = { ...SPARING, group: `perf-${name}`, topics: [name], concurrency, prefetch }
      const worker = log.work(options, ({ key }) => {
        waiting.get(`${key}`)?.()
        waiting.delete(`${key}`)
      })
      worker.on('error', fail)
      await worker.ready()
      return (index) => {
        const key = `${run}-${index}`
        return Promise.all([new Promise<void>((resolve) => waiting.set(key, resolve)), topic.send({ key, value })])
      }
    },
  }
}
