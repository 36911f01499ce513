// For full-memory.test.ts: two brokers, one of them with a data directory, have records when the file system becomes
// full. Prints what a third one's start says, which of the two close, and what is left.
import { rmSync, writeFileSync } from 'node:fs'
import { apis, Client, fetchRecords, produceRecords } from '../dist/esm/client.js'
import { Broker } from '../dist/esm/index.js'

const FILLER = '/dev/shm/of-somebody-else'
const onDisk = { shards: 1, settings: { 'log.dirs': '/dev/shm/data', 'millrace.journal.bytes': 12 << 20 } }

async function withClient(broker, action) {
  const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  try {
    return await action(client)
  } finally {
    client.close()
  }
}

const brokers = { memory: await Broker.start({ memory: true }), disk: await Broker.start(onDisk) }
for (const broker of Object.values(brokers)) {
  const values = ['a', 'b', 'c'].map((value) => ({ value }))
  await withClient(broker, async (client) => {
    await client.request(apis.metadata, {
      topics: [{ name: 'letters', topicId: 'AAAAAAAAAAAAAAAAAAAAAA' }],
      allowAutoTopicCreation: true,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    await produceRecords(client, 'letters', 0, values)
  })
}
try {
  for (;;) writeFileSync(FILLER, Buffer.alloc(4096, 1), { flag: 'a' })
} catch (error) {
  if (error.code !== 'ENOSPC') throw error
}

const error = await Broker.start({ memory: true }).catch(({ message }) => message)
const closed = []
for (const [name, broker] of Object.entries(brokers)) {
  await broker.close()
  closed.push(name)
}
rmSync(FILLER)
const again = await Broker.start(onDisk)
const records = await withClient(again, (client) => fetchRecords(client, 'letters', 0, 0))
await again.close()
process.stdout.write(JSON.stringify({ error, closed, recordsAfterwards: records.length }))
