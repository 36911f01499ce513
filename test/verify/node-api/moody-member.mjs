// A member whose handlers succeed, throw, hang, pause, seek, and ask for later or never, as its seed says. It notes
// each record that it has done in a file, before it says so to the client. At SIGTERM it closes, and prints how long
// that took.
import { appendFileSync } from 'node:fs'
import { setTimeout as work } from 'node:timers/promises'
import { connect } from 'millrace/client'

const { bootstrap, kind, topic, protocol, seed, donePath, closeMs } = JSON.parse(process.argv[2])
let state = Math.imul(seed, 0x9e3779b1) | 1
function below(bound) {
  state ^= state << 13
  state ^= state >>> 17
  state ^= state << 5
  return (state >>> 0) % bound
}

/** Resolves to whether the record is done. */
async function handle(record, signal) {
  await work(below(20))
  const mood = below(100)
  if (mood < 3) throw new Error('the database is away')
  if (mood < 4) await new Promise(() => {})
  if (mood < 5) await work(60_000, null, { signal })
  if (mood < 8) return void record.release({ delayMs: below(200) })
  if (mood < 10) return void record.reject('it is malformed')
  if (mood < 12 && kind !== 'work') {
    consumer.pausePartition(record)
    setTimeout(() => consumer.resumePartition(record), below(200))
    return void consumer.seek(record, record.offset)
  }
  if (mood < 13) {
    consumer.pause()
    setTimeout(() => consumer.resume(), below(200))
  }
  for (let step = 0; mood < 15 && step < 10; step++) {
    if (record.stopping.aborted) return false
    await work(60)
    record.renew()
  }
  appendFileSync(donePath, `${record.partition} ${record.offset}\n`)
  return true
}

async function handleBatch(batch, signal) {
  for (const record of batch.records) {
    const isDone = await handle(record, signal)
    // The batch's other records are not done, and a return would finish them.
    if (!isDone) return batch.release()
    if (below(2) === 0) batch.finish(record)
  }
}

const log = await connect({ bootstrap, onNotice() {} })
const options = {
  group: topic,
  topics: [topic],
  concurrency: 8,
  handlerTimeoutMs: 400,
  maxAttempts: 4,
  backoffMs: 5,
  deadLetterTopic: `dlq.${topic}`,
  onError() {},
}
const inGroup = { ...options, protocol, sessionTimeoutMs: protocol === 'classic' ? 3000 : undefined }
const JOINS = {
  partition: () => log.consume(inGroup, handle),
  key: () => log.consume({ ...inGroup, order: 'key' }, handle),
  batch: () => log.consumeBatches({ ...inGroup, maxRecords: 8 }, handleBatch),
  work: () => log.work({ ...options, prefetch: 4, config: { 'share.auto.offset.reset': 'earliest' } }, handle),
}
const consumer = JOINS[kind]()

process.once('SIGTERM', async () => {
  const beganMs = performance.now()
  await log.close({ timeoutMs: closeMs }).catch(() => undefined)
  appendFileSync(`${donePath}.closes`, `${Math.round(performance.now() - beganMs)}\n`)
  process.exit(0)
})
appendFileSync(`${donePath}.started`, `${seed}\n`)
