// One client in a process of its own. Its argument is JSON. For each message of its parent it sends a number of
// records, and answers with that number, the CPU seconds and the seconds.
import { createRequire } from 'node:module'
import { clients } from '../node-clients/clients.mjs'
import { callsOf, timedSends } from '../node-clients/timed-sends.mjs'
import { linesOf } from '../schemas/values.ts'

const { name, packages, shape, seed, ...options } = JSON.parse(process.argv[2])
const { topic, json } = options
const client = await clients[name]({ ...options, require: createRequire(`${packages}/`) })
const lines = linesOf('json', shape, undefined, seed)
const values = lines.map((line) => (json ? JSON.parse(line) : Buffer.from(line)))
const calls = callsOf(topic, values, lines)
const printed = ({ key, value }) => ({ topic, key, value: Buffer.from(JSON.stringify(value)) })
const send = json && name === '@platformatic/kafka' ? (records) => client.send(records.map(printed)) : client.send

process.on('disconnect', () => process.exit(0))
process.on('message', async ({ count }) => process.send(await timedSends(calls, send, count)))
process.send('ready')
