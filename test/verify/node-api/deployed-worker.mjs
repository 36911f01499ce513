// A worker whose jobs fail, wait for longer than it lives, and are put off, by chance. It notes each run of its handler
// in a file, and when a leader has not confirmed what it was told. At SIGTERM it closes.
import { appendFileSync } from 'node:fs'
import { setTimeout as work } from 'node:timers/promises'
import { connect, DependencyError } from 'millrace/client'

const { bootstrap, seed, path, waitMsMax } = JSON.parse(process.argv[2])
const note = (event) => appendFileSync(path, `${JSON.stringify({ ...event, worker: seed })}\n`)
let state = Math.imul(seed, 0x9e3779b1) | 1
function below(bound) {
  state ^= state << 13
  state ^= state >>> 17
  state ^= state << 5
  return (state >>> 0) % bound
}

/** A job that a stop interrupts says one of these, and none may count. */
const AFTER_STOP = [(job) => job.release(), (job) => job.reject(), () => JSON.parse('{'), () => {}]

async function handle(job, signal) {
  const beganMs = Date.now()
  const end = (how, waitMs = 0) => {
    const run = {
      job: `${job.partition} ${job.offset}`,
      deliveryCount: job.deliveryCount,
      beganMs,
      endedMs: Date.now(),
    }
    note({ ...run, how: signal.aborted ? 'lost' : how, waitMs })
  }
  const { stopping } = job
  await work(below(10) === 0 ? 1500 : below(50), null, { signal: stopping }).catch(() => {})
  if (stopping.aborted) {
    end('stopped')
    return AFTER_STOP[below(AFTER_STOP.length)](job)
  }

  const mood = below(10)
  const delayMs = below(waitMsMax)
  if (mood < 2) {
    end('failed', delayMs)
    if (mood === 0) return job.release({ delayMs })
    throw Object.assign(new Error('the provider is down'), { delayMs })
  }
  if (mood > 3) return end('done')
  end('put off', mood === 2 ? delayMs : 1000)
  if (mood === 2) return job.release({ delayMs, usesAttempt: false })
  throw new DependencyError('the database is away')
}

const onNotice = (text) => text.includes('may be delivered again') && note({ how: 'unconfirmed', endedMs: Date.now() })
const log = await connect({ bootstrap, onNotice })
const failures = { maxAttempts: 50, backoffMs: (_, { delayMs }) => delayMs, onError() {} }
const worker = log.work(
  { group: 'deployed', topics: ['jobs'], from: 'beginning', concurrency: 16, prefetch: 8, ...failures },
  handle,
)
process.once('SIGTERM', () => log.close({ timeoutMs: 20_000 }).finally(() => process.exit(0)))
await worker.ready()
note({ how: 'ready' })
