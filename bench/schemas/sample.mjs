// One client in a process of its own. Its argument is JSON. For each message of its parent it sends or consumes a
// number of records, and answers with that number, the CPU seconds and the seconds.
import { createRequire } from 'node:module'
import { clients } from '../node-clients/clients.mjs'
import { callsOf, startClocks, timedSends } from '../node-clients/timed-sends.mjs'
import { libraries } from './libraries.mjs'
import { linesOf } from './values.ts'

const { name, packages, format, shape, schema, id, sink, backlog, ...options } = JSON.parse(process.argv[2])
const require = createRequire(`${packages}/`)
const library = name === '@platformatic/kafka' ? libraries[format]({ schema, id, require }) : null
const producer = await clients[name]({ ...options, require, topic: sink })
const reader = await clients[name]({ ...options, require, topic: backlog })

const lines = linesOf(format, shape)
const values = (library?.timestampOf ? linesOf(format, shape, library.timestampOf) : lines)
  .map((line) => JSON.parse(line))
  .map((value) => library?.nativeOf?.(value) ?? value)
const calls = callsOf(sink, values, lines)
const encoded = ({ key, value }) => ({ topic: sink, key, value: library.encode(value) })

process.on('disconnect', () => process.exit(0))
process.on('message', async ({ action, count }) => process.send(await { send, consume }[action](count)))
process.send('ready')

function send(count) {
  return timedSends(calls, (records) => producer.send(library === null ? records : records.map(encoded)), count)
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
