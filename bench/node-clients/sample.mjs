// One client in a process of its own. Its argument is JSON. It takes a sample for each message of its parent, and sends
// the figures.
import { createRequire } from 'node:module'
import { timed } from '../timed.mjs'
import { CALL_RECORDS, CALLS_IN_FLIGHT, clients } from './clients.mjs'

const { name, packages, recordBytes, count, seconds, ...options } = JSON.parse(process.argv[2])
const client = await clients[name]({ ...options, require: createRequire(`${packages}/`) })
const value = Buffer.alloc(recordBytes, 'x')
const records = Array.from({ length: CALL_RECORDS }, (_, i) => ({
  topic: options.topic,
  key: Buffer.from(`key-${i}`),
  value,
}))

let consumer = null
let sampleCount = 0

process.on('disconnect', () => process.exit(0))
process.on('message', async () => {
  // Only millrace's builds take several samples in one process.
  if (sampleCount++ > 0) await consumer?.close()
  process.send(await (options.isLone ? latencies() : rates()))
})
process.send('ready')

async function latencies() {
  const send = () => client.send([records[0]])
  const sends = await timed(seconds, send)
  let onValue
  // The consumer has caught up when it gets this value, whose length no other has.
  await client.send([{ ...records[0], value: Buffer.alloc(sampleCount) }])
  await new Promise((resolve) => {
    onValue = ({ length }) => length === sampleCount && resolve()
    consumer = client.consume((each) => onValue(each))
  })
  const trips = await timed(seconds, () => Promise.all([new Promise((resolve) => (onValue = resolve)), send()]))
  return [sends.p50, sends.p99, trips.p50, trips.p99].map((nanoseconds) => nanoseconds / 1e6)
}

/** The topic's backlog is there already, and the same for every client. Its first third is the consumer's warm-up. */
async function rates() {
  if (count > 0) {
    const first = Math.floor(count / 3)
    let seen = 0
    let beganMs = 0
    return new Promise((resolve) => {
      consumer = client.consume(({ length }) => {
        if (length !== recordBytes) throw new Error(`a value has ${length} bytes`)
        if (++seen === first) beganMs = performance.now()
        if (seen === count) resolve([((count - first) / (performance.now() - beganMs)) * 1000])
      })
    })
  }
  const lane = async () => {
    for (let i = 0; i < 4; i++) await client.send(records)
  }
  const { avg } = await timed(seconds, () => Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, lane)))
  return [((4 * CALLS_IN_FLIGHT * CALL_RECORDS) / avg) * 1e9]
}
