// One client in a process of its own. Its argument is JSON. For each message of its parent it sends or consumes a
// number of records, and answers with that number, the CPU seconds and the seconds.
import { createRequire } from 'node:module'
import { CALL_RECORDS, CALLS_IN_FLIGHT, clients } from '../node-clients/clients.mjs'
import { libraries } from './libraries.mjs'
import { linesOf, meanBytes } from './values.ts'

/** The peer makes one batch of a call's records for a partition, so large values need shorter calls. */
const CALL_BYTES_MAX = 1e6
const { name, packages, format, shape, schema, id, sink, backlog, ...options } = JSON.parse(process.argv[2])
const require = createRequire(`${packages}/`)
const library = name === '@platformatic/kafka' ? libraries[format]({ schema, id, require }) : null
const producer = await clients[name]({ ...options, require, topic: sink })
const reader = await clients[name]({ ...options, require, topic: backlog })

const lines = linesOf(format, shape)
const values = (library?.timestampOf ? linesOf(format, shape, library.timestampOf) : lines)
  .map((line) => JSON.parse(line))
  .map((value) => library?.nativeOf?.(value) ?? value)
const callRecords = Math.min(CALL_RECORDS, Math.floor(CALL_BYTES_MAX / meanBytes(lines)))
// With as many calls as hold the pool, every value is sent even where a call is short.
const calls = Array.from({ length: Math.ceil(values.length / callRecords) }, (_, call) =>
  Array.from({ length: callRecords }, (_, i) => ({
    key: Buffer.from(`key-${i}`),
    value: values[(call * callRecords + i) % values.length],
  })),
)
const encoded = ({ key, value }) => ({ topic: sink, key, value: library.encode(value) })
let callCount = 0

process.on('disconnect', () => process.exit(0))
process.on('message', async ({ action, count }) => process.send(await { send, consume }[action](count)))
process.send('ready')

async function send(count) {
  const stop = startClocks()
  let sent = 0
  const lane = async () => {
    do {
      const records = calls[callCount++ % calls.length]
      sent += records.length
      await producer.send(library === null ? records : records.map(encoded))
    } while (sent < count)
  }
  await Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, lane))
  return [sent, ...stop()]
}

/** A new group reads the whole backlog. A part of it would not do, because the clients fetch far ahead. */
async function consume(count) {
  const stop = startClocks()
  const { promise, resolve, reject } = Promise.withResolvers()
  let seen = 0
  const consumer = await reader.consume((value) => {
    const { serial } = library === null ? value : library.decode(value)
    if (!(serial > 0)) reject(new Error(`a value has the serial ${serial}`))
    if (++seen === count) resolve(stop())
  })
  const figures = await promise
  await consumer.close()
  if (seen !== count) throw new Error(`${name} has consumed ${seen} records of ${count}`)
  return [count, ...figures]
}

function startClocks() {
  const beganMs = performance.now()
  const cpuBefore = process.cpuUsage()
  return () => {
    const { user, system } = process.cpuUsage(cpuBefore)
    return [(user + system) / 1e6, (performance.now() - beganMs) / 1000]
  }
}
