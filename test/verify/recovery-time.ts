// Does recovery time depend on how much was written? A broker is killed after two, four and eight gigabytes with
// acks=all. Each restart must serve within a second of a start without data, and everything is read back.
//
//   npm run verify -- recovery-time [--bytes 8000000000] [--small]     needs that much disk space
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker } from '../kit/broker-process.ts'
import { DiskFaults } from '../kit/disk-faults.ts'
import { connectMany } from './crashes/crash-loop.ts'
import { BATCH_RECORDS, Producers } from './crashes/producers.ts'
import { megabytes, verify } from './lib/verify.ts'

/** The records are small, because a partition with many bytes waiting would be written once. */
const RECORD_BYTES = 1000
const JOURNAL_FILES = 4
const WRAPS_MIN = 50
const RECOVERY_MS_MAX = 1000

await verify('recovery-time', { bytes: { type: 'string' } }, async ({ small, bytes }, { directory, check, say }) => {
  const bytesMax = Number(bytes ?? (small ? 2e8 : 8e9))
  const data = join(directory, 'data')
  const faults = new DiskFaults(directory, data)
  const producers = new Producers([{ name: 'long', partitions: 4, valueBytes: () => RECORD_BYTES }])
  const writtenBytes = () => producers.acknowledged * BATCH_RECORDS * RECORD_BYTES
  const start = async (path: string) => {
    const startedMs = performance.now()
    const broker = await startBroker({ directory: path, environment: faults.environment })
    return { broker, startMs: performance.now() - startedMs, clients: await connectMany(broker) }
  }
  await (await start(join(directory, 'empty'))).broker.kill()
  const empty = await start(join(directory, 'empty'))
  await empty.broker.kill()
  say(`a start without data takes ${Math.round(empty.startMs)} ms`)

  let reusedFiles = 0
  try {
    let node = await start(data)
    await producers.prepare(node.clients)
    for (const share of [1 / 4, 1 / 2, 1]) {
      // This fault never hits. It only counts the calls.
      faults.arm({ action: 'kill', calls: ['write'], path: '*.journal-*', first: true, nth: 2 ** 31 - 1 })
      const load = producers.load(node.clients)
      while (writtenBytes() < bytesMax * share && node.broker.isRunning) await sleep(10)
      if (!node.broker.isRunning) throw new Error(`the broker exited by itself:\n${node.broker.log}`)
      await node.broker.kill()
      reusedFiles += faults.counted
      await load
      node = await start(data)
      const recoveryMs = Math.round(node.startMs - empty.startMs)
      const replayed = megabytes(Number(/"replayedBytes":(\d+)/.exec(node.broker.log)![1]))
      const recovery = `the restart takes ${recoveryMs} ms longer, and replays ${replayed}`
      check(recoveryMs <= RECOVERY_MS_MAX, `killed after ${megabytes(writtenBytes())}: ${recovery}`)
      const damage = await producers.findDamage(node.clients)
      check(damage === null, damage ?? producers.claim)
    }
    await node.broker.kill()
    const wraps = Math.floor(reusedFiles / JOURNAL_FILES)
    check(wraps >= (small ? 1 : WRAPS_MIN), `the journal has wrapped ${wraps} times`)
  } finally {
    rmSync(data, { recursive: true, force: true })
  }
})
