// Measures a small request from frame to response, by API and by how many share a tick. Produce and Fetch use pooled
// calls. The other APIs allocate objects and promises, and respond a tick later.
//
//   npm run build:ts && node bench/net/requests.bench.mjs [--small]
//
// There are no sockets (see hand-driven.mjs). bench/native/reactor.bench.mjs measures those, and the splitting of
// frames.

import { produceApi, writeProduceRequest } from '../../dist/base/wire/generated/00-produce.js'
import { fetchApi, writeFetchRequest } from '../../dist/base/wire/generated/01-fetch.js'
import { metadataApi, writeMetadataRequest } from '../../dist/base/wire/generated/03-metadata.js'
import { apiVersionsApi, writeApiVersionsRequest } from '../../dist/base/wire/generated/18-api-versions.js'
import { fetchRequest, produceRequest } from '../../dist/client/record-requests.js'
import { frameOf, HandDriven } from '../hand-driven.mjs'
import { heading, row } from '../micro.mjs'

const { topic } = HandDriven
const software = { clientSoftwareName: 'bench', clientSoftwareVersion: '1' }
const metadata = {
  topics: [{ topicId: 'AAAAAAAAAAAAAAAAAAAAAA', name: topic }],
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
}
const nothing = fetchRequest(topic, [[0, 0]])
/** The partition does not exist, so the request is decoded and then rejected. */
const rejected = produceRequest(topic, [[99, new Uint8Array(100)]])

const REQUESTS = [
  ['a produce that is rejected', frameOf(produceApi, 12, (writer) => writeProduceRequest(writer, 12, rejected))],
  ['a fetch that finds nothing', frameOf(fetchApi, 12, (writer) => writeFetchRequest(writer, 12, nothing))],
  ['ApiVersions', frameOf(apiVersionsApi, 4, (writer) => writeApiVersionsRequest(writer, 4, software))],
  ['Metadata of a topic', frameOf(metadataApi, 12, (writer) => writeMetadataRequest(writer, 12, metadata))],
]

heading('Small requests, from frame to response')
for (const [name, frame] of REQUESTS) {
  const shard = await HandDriven.start(1)
  for (const count of [1, 100]) {
    const frames = Array.from({ length: count }, () => [shard.connect(), frame])
    let sent = shard.responses
    const tick = async () => {
      sent += count
      await shard.tick(frames)
      // A handler that returns a promise needs a second tick.
      if (shard.responses < sent) await shard.tick([])
      while (shard.responses < sent) await new Promise((resolve) => setImmediate(() => resolve(shard.tick([]))))
    }
    await row(`${name}, ${count} a tick`, tick, count)
  }
  await shard.close()
}
