// Starts a broker in this process. Its shard runs on the calling thread, so every worker is a service's.
import type { Worker } from 'node:worker_threads'
import { expect, onTestFinished } from 'vitest'
import { millracePackage } from '../../services/registry/rest.ts'

/** Collects the workers that start during a test. All must have ended with it. */
export function watchWorkers(): Worker[] {
  const workers: Worker[] = []
  const onWorker = (worker: Worker) => workers.push(worker)
  process.on('worker', onWorker)
  onTestFinished(() => {
    process.off('worker', onWorker)
    expect(workers.filter(({ threadId }) => threadId >= 0)).toHaveLength(0)
  })
  return workers
}

export async function start(ports: Record<string, number | undefined> = {}) {
  const listeners = Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, `127.0.0.1:${port}`]))
  const broker = await millracePackage.Broker.start({
    memory: true,
    settings: { ...listeners, 'millrace.log.level': 'fatal' },
  })
  onTestFinished(() => broker.close())
  return broker
}
