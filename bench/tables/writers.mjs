// One process of writers. Its argument is JSON. For each message of its parent they write for a while, and it sends
// the number of puts of each. A writer has keys of its own, and one conditional put in flight.
import { createRequire } from 'node:module'

const KEYS_PER_WRITER = 16
const VALUE_BYTES = 100
const { store, port, name, partitions, process: processIndex, writers, seconds, packages } = JSON.parse(process.argv[2])
const require = createRequire(`${packages}/`)

/** Each resolves to a function that replaces a key's value if it still has `version`, and resolves to the next one. */
const STORES = {
  async millrace() {
    const { connect } = await import('millrace/client')
    const table = await (await connect({ bootstrap: `127.0.0.1:${port}` })).table(name, { partitions })
    return async (key, value, lastOffset = null) => (await table.put(key, value, { lastOffset })).offset
  },
  async NATS() {
    const connection = await require('@nats-io/transport-node').connect({ servers: `127.0.0.1:${port}` })
    const bucket = await new (require('@nats-io/kv').Kvm)(connection).create(name)
    return (key, value, revision) => (revision ? bucket.update(key, value, revision) : bucket.create(key, value))
  },
  async Valkey() {
    const client = new (require('iovalkey'))({ host: '127.0.0.1', port, enableAutoPipelining: true })
    return async (key, value, before) => {
      const condition = before === undefined ? ['NX'] : ['IFEQ', before]
      if ((await client.set(`${name}:${key}`, value, ...condition)) !== 'OK') throw new Error(`${key} was refused`)
      return value
    }
  },
}

const replace = await STORES[store]()
const versions = new Map()
let valueCount = 0

async function write(writer, endMs) {
  let count = 0
  for (; performance.now() < endMs; count++) {
    const key = `key-${processIndex}-${writer}-${count % KEYS_PER_WRITER}`
    versions.set(key, await replace(key, `${valueCount++}`.padEnd(VALUE_BYTES, 'x'), versions.get(key)))
  }
  return count
}

process.on('disconnect', () => process.exit(0))
process.on('message', async () => {
  const endMs = performance.now() + seconds * 1000
  process.send(await Promise.all(Array.from({ length: writers }, (_, writer) => write(writer, endMs))))
})
process.send('ready')
