// A shard's internal requests, over fake links.
import { expect, test } from 'vitest'
import type { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { LinkUser } from '../../../src/server/shard/inter-broker/broker-links.ts'
import { BrokerRequests } from '../../../src/server/shard/inter-broker/broker-requests.ts'

const codec = { key: 18, minVersion: 0, maxVersion: 0, writeRequest: () => undefined, readResponse: () => 'remote' }

/** The shard is on broker 1. Broker 2 responds when `respond` is called. Every sleep ends at once. */
function stage() {
  const broker = { fenced: false, epoch: 7 }
  const brokers = {
    get: () => broker,
    isAlive: () => !broker.fenced,
    endPoint: () => ({ host: 'there', port: 9092 }),
  }
  const users: LinkUser[] = []
  const link = { isReady: true, versionOf: () => 0, send: () => true, interrupt: () => true, close: () => undefined }
  const requests = new BrokerRequests({
    nodeId: 1,
    image: { brokers } as unknown as MetadataImage,
    listenerName: 'PLAINTEXT',
    local: () => ({
      handle: <Response>() => new Promise<Response>((resolve) => setImmediate(resolve, 'local' as Response)),
    }),
    links: {
      open: (_host, _port, user) => {
        users.unshift(user)
        return link
      },
    },
    clock: { sleep: async () => undefined },
    nowMs: () => 0,
    wake: () => undefined,
  })
  return { broker, requests, users, respond: () => users[0]!.onResponse(users[0]!.reader, 0) }
}

test('a request to this broker opens no connection and does not time out', async () => {
  const { requests, users } = stage()
  expect(await requests.send(1, codec, null, 1)).toBe('local')
  expect(users).toEqual([])
})

test('a caller that stops waiting leaves the connection to the requests behind it', async () => {
  const { requests, respond } = stage()
  const first = requests.send(2, codec, null, 1)
  const second = requests.send(2, codec, null)
  requests.run(0)
  expect(await first).toBeNull()
  respond()
  respond()
  expect(await second).toBe('remote')
})

test('a request gets no response from a broker that is fenced or has restarted', async () => {
  const { broker, requests, respond } = stage()
  const first = requests.send(2, codec, null)
  requests.run(0)
  broker.fenced = true
  requests.run(1)
  expect(await first).toBeNull()
  broker.fenced = false
  const second = requests.send(2, codec, null)
  requests.run(2)
  broker.epoch = 8
  requests.run(3)
  expect(await second).toBeNull()
  const third = requests.send(2, codec, null)
  requests.run(4)
  respond()
  expect(await third).toBe('remote')
})
