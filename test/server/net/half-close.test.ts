// A client closes its side while a response waits that is longer than the buffers of the socket.
import { expect, test } from 'vitest'
import { batchOf } from '../../kit/batches.ts'
import { createTopic, fetch, metadata, produceSilently } from '../../kit/client.ts'
import type { TestBroker } from '../../kit/test-broker.ts'
import { inEveryWorld } from '../../scenarios/worlds.ts'

/** A response repeats these names, which are 6 MB. */
const NAMES = Array.from({ length: 25_000 }, (_, i) => `${i}`.padEnd(240, 'x'))
/** The broker reads on while less than a sixteenth of this waits. */
const OUTPUT = { 'millrace.connection.output.bytes.max': 256 << 20 }

/**
 * Resolves when the broker has served the last request of a client that does not read, and a later one of another
 * client.
 */
async function halfClosed(broker: TestBroker, topic: string) {
  const other = await broker.connect()
  await createTopic(other, topic, 1)
  const last = fetch(other, topic, 0, 0, { maxWaitMs: 60_000 })
  const client = await broker.connect()
  await metadata(client, [])
  client.socket.pause()
  const response = metadata(client, NAMES).catch((error) => error)
  produceSilently(client, topic, 0, batchOf(['last']))
  client.socket.end()
  expect((await last).highWatermark).toBe(1)
  await createTopic(other, `${topic}-later`, 1)
  other.close()
  return { client, response }
}

const openCount = (broker: TestBroker) =>
  broker.counters.reduce((sum, { openConnections }) => sum + openConnections!, 0)

inEveryWorld(OUTPUT, (broker) => {
  test('it gets the whole response', async () => {
    const { client, response } = await halfClosed(broker(), 'reads')
    client.socket.resume()
    expect((await response).topics).toHaveLength(NAMES.length)
    await client.closed
  })

  test('its connection counts until it is reset', async () => {
    const { client } = await halfClosed(broker(), 'resets')
    await expect.poll(() => openCount(broker())).toBe(1)
    client.close()
    await expect.poll(() => openCount(broker())).toBe(0)
  })
})

inEveryWorld({ ...OUTPUT, 'connections.max.idle.ms': 5000 }, (broker) => {
  test('its connection ends after connections.max.idle.ms if it never reads', async () => {
    await halfClosed(broker(), 'stays')
    await expect.poll(() => openCount(broker())).toBe(0)
  })
})
