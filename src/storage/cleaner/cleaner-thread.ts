// Runs a compaction pass on a cleaner thread: gives clean-log.ts its `CleaningWorld`, and talks to the shard that owns
// the log.

import type { MessagePort } from 'node:worker_threads'
import { PatientDisk } from '../../base/lib/patient-disk.ts'
import { realEnv } from '../../base/lib/real-env.ts'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import { setTimeout } from '../../base/lib/timers.ts'
import type { RecordSieve } from '../../base/native/contract.ts'
import { loadNative } from '../../base/native/load.ts'
import { BlockingReader } from './blocking-reader.ts'
import { type CleaningMemory, type CleaningReport, cleanLog } from './clean-log.ts'
import type { CleanerApi, CleaningJob, LogOwnerApi } from './cleaning-job.ts'
import { KeyHash } from './key-hash.ts'
import { Throttle } from './throttle.ts'

export interface CleaningTask {
  readonly job: CleaningJob
  /** The port to the shard that owns the log. */
  readonly port: MessagePort
  readonly memory: CleaningMemory
  /** Its one element is the limit for this thread's reads and writes together, in bytes a second, or 0 for none. */
  readonly rate: Uint32Array
  /** Whether the pass has its thread to itself, and so may block it. */
  readonly ownsThread: boolean
}

/** A throttled pass notices a new rate, or that it was cancelled, within this time. */
const WAIT_MS_MAX = 200

const env = realEnv()
const disk = new PatientDisk(env)
let hash: KeyHash | null = null
let sieve: RecordSieve | null = null

export async function runCleaning(task: CleaningTask): Promise<CleaningReport | null> {
  const { job, port, memory, rate, ownsThread } = task
  const native = loadNative()
  hash ??= new KeyHash(env.random)
  sieve ??= native.createRecordSieve()
  const bytesPerSecond = () => Atomics.load(rate, 0) || Number.MAX_VALUE
  const throttle = new Throttle(env.clock, bytesPerSecond())
  const abort = new AbortController()
  const shard = new ThreadCalls<LogOwnerApi, CleanerApi>(port, { cancel: () => abort.abort() })
  try {
    return await cleanLog(job, {
      disk,
      crc32c: native.crc32c,
      hash,
      sieve,
      memory,
      ...(ownsThread && { readerOf: (file) => new BlockingReader(file) }),
      signal: abort.signal,
      throttle: async (bytes) => {
        throttle.setRate(bytesPerSecond())
        for (let waitMs = throttle.take(bytes); waitMs > 0 && !abort.signal.aborted; waitMs = throttle.take(0)) {
          await new Promise((resolve) => setTimeout(resolve, Math.min(waitMs, WAIT_MS_MAX)))
          throttle.setRate(bytesPerSecond())
        }
      },
      swapIn: shard.call.swapIn,
    })
  } finally {
    port.close()
  }
}
