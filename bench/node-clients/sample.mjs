// One sample of one client, in a process of its own. Its argument and its last line are JSON.
import { createRequire } from 'node:module'
import { timed } from '../timed.mjs'
import { clients } from './clients.mjs'

const [CALL_RECORDS, CALLS_IN_FLIGHT] = [1000, 5]
const { name, packages, recordBytes, count, seconds, ...options } = JSON.parse(process.argv[2])
const client = await clients[name]({ ...options, require: createRequire(`${packages}/`) })
const value = Buffer.alloc(recordBytes, 'x')
const records = Array.from({ length: CALL_RECORDS }, (_, i) => ({
  topic: options.topic,
  key: Buffer.from(`key-${i}`),
  value,
}))

console.log(JSON.stringify(await (options.isLone ? latencies() : rates())))
process.exit(0)

async function latencies() {
  const send = () => client.send([records[0]])
  const sends = await timed(seconds, send)
  let onValue
  await client.send([{ ...records[0], value: Buffer.alloc(1) }])
  await new Promise((resolve) => {
    onValue = ({ length }) => length === 1 && resolve()
    client.consume((each) => onValue(each))
  })
  const trips = await timed(seconds, () => Promise.all([new Promise((resolve) => (onValue = resolve)), send()]))
  return [sends.p50, sends.p99, trips.p50, trips.p99].map((nanoseconds) => nanoseconds / 1e6)
}

/** The topic's backlog is there already, and the same for every client. Its first third is the consumer's warm-up. */
async function rates() {
  if (count > 0) {
    const first = Math.floor(count / 3)
    let [seen, beganMs] = [0, 0]
    return new Promise((resolve) =>
      client.consume(({ length }) => {
        if (length !== recordBytes) throw new Error(`a value has ${length} bytes`)
        if (++seen === first) beganMs = performance.now()
        if (seen === count) resolve([((count - first) / (performance.now() - beganMs)) * 1000])
      }),
    )
  }
  const lane = async () => {
    for (let i = 0; i < 4; i++) await client.send(records)
  }
  const { avg } = await timed(seconds, () => Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, lane)))
  return [((4 * CALLS_IN_FLIGHT * CALL_RECORDS) / avg) * 1e9]
}
