// Measures the metadata of 10,000 partitions: applying it, looking up a topic, and a Metadata response with all of it.
//
//   npm run build:ts && node bench/metadata/image.bench.mjs [--small]

import { ANONYMOUS } from '../../dist/base/model/caller.js'
import { ZERO_UUID } from '../../dist/base/model/uuid.js'
import { Writer } from '../../dist/base/wire/writer.js'
import { MetadataImage } from '../../dist/cluster/metadata/image.js'
import { allowAll } from '../../dist/cluster/security/authorizer.js'
import { metadata } from '../../dist/server/api/03-metadata.js'
import { Routes } from '../../dist/storage/shard-storage/routes.js'
import { heading, isSmall, row } from '../micro.mjs'
import { topicRecords } from '../topic-records.mjs'

const PARTITIONS = isSmall ? 100 : 10_000
const VERSION = 12

const uuid = (number) =>
  Buffer.concat([Buffer.alloc(12, 7), Buffer.from(Uint32Array.of(number).buffer)]).toString('base64url')

const broker = {
  type: 'RegisterBrokerRecord',
  brokerId: 1,
  isMigratingZkBroker: false,
  incarnationId: uuid(1),
  brokerEpoch: 1,
  endPoints: [{ name: 'PLAINTEXT', host: 'broker-1.example', port: 9092, securityProtocol: 0 }],
  features: [],
  rack: null,
  fenced: false,
  inControlledShutdown: false,
  logDirs: [uuid(2)],
  cordonedLogDirs: null,
}

function records(topics) {
  const ofTopic = (topic) => topicRecords(`orders-of-customer-${topic}`, uuid(1000 + topic), PARTITIONS / topics)
  return [broker, ...Array.from({ length: topics }, (_, topic) => ofTopic(topic)).flat()]
}

function apply(list) {
  const image = new MetadataImage()
  const routes = new Routes(4)
  image.listen({
    topicCreated: (topic) => routes.addTopic(topic),
    partitionAdded: (topic, partition) => routes.addPartition(topic, partition),
    topicDeleted: () => undefined,
    partitionChanged: () => undefined,
    configsChanged: () => undefined,
    batchApplied: () => undefined,
  })
  image.apply({ offset: list.length - 1, epoch: 1, records: list })
  return { image, routes }
}

heading(`${PARTITIONS} partitions; figures are for each partition`)
for (const topics of [10, PARTITIONS]) {
  const list = records(topics)
  await row(`apply records, with routes, ${topics} topics`, () => apply(list), PARTITIONS)
  const { image, routes } = apply(list)
  const context = {
    apiVersion: VERSION,
    caller: { principal: ANONYMOUS, clientId: 'bench', clientHost: '/127.0.0.1', listenerName: 'PLAINTEXT' },
    authorizer: allowAll,
    image,
    nodeId: 1,
    clusterId: 'c',
    createTopics: null,
    isShown: () => true,
    onTopicNamed: () => undefined,
    async runSteps(steps) {
      while (!steps.next().done);
    },
    keepBytes(bytes) {
      const copy = bytes.slice()
      return (writer) => writer.writeRaw(copy)
    },
  }
  const request = {
    topics: null,
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  const writer = new Writer(new Uint8Array(1 << 20))
  const respond = async (asked) => {
    const response = await metadata.handle(asked, context)
    writer.rewind()
    metadata.writeResponse(writer, VERSION, response)
  }
  await row(`respond to Metadata for all, ${topics} topics`, () => respond(request), PARTITIONS)
  const few = { ...request, topics: [{ name: 'small', topicId: ZERO_UUID }] }
  image.apply({ offset: list.length, epoch: 1, records: topicRecords('small', uuid(999), 3) })
  await row(`respond for a topic of 3 partitions, ${topics} topics`, () => respond(few))
  const names = Array.from({ length: topics }, (_, topic) => `orders-of-customer-${topic}`)
  let next = 0
  await row(`find a topic's routes by name, ${topics} topics`, () => {
    next = (next + 7919) % topics
    return routes.topicByName(names[next])
  })
}
