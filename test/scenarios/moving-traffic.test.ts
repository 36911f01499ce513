// Partitions move between shards, and shards end, while a topic is written and read. Its metrics lose nothing.
import { expect, onTestFinished, test } from 'vitest'
import { batchOf } from '../kit/batches.ts'
import { startBroker } from '../kit/broker-process.ts'
import { Client, createTopic, fetch as fetchFrom, produce } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { restlessOptions } from '../kit/large-host.ts'
import { freePort } from '../kit/ports.ts'

const PARTITIONS = 6
const SERIES = ['appended_bytes_total', 'consumed_bytes_total', 'size_bytes']

test('every scrape has all bytes of a topic, also if shards have ended since the last one', async () => {
  const directory = temporaryDirectory('moving-traffic')
  const httpPort = await freePort()
  const settings = { 'millrace.http.listener': `127.0.0.1:${httpPort}`, 'millrace.journal.bytes': 16 << 20 }
  const broker = await startBroker(restlessOptions({ directory: `${directory}/data`, settings }))
  onTestFinished(() => broker.kill().then(() => removeDirectory(directory)))
  const clients = await Promise.all(Array.from({ length: PARTITIONS }, () => Client.connect(broker.port)))
  await createTopic(clients[0]!, 't', PARTITIONS)
  const scrape = async () => {
    const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text()
    return SERIES.map((name) => Number(text.match(`\nmillrace_topic_${name}{topic="t"} (.*)`)?.[1]))
  }

  const batch = batchOf(['a'])
  let bytes = 0
  /** Writes and reads each batch once, until partitions have been spread and their shards have ended. */
  const playCycle = async (afterRound: () => Promise<void>) => {
    const logStart = broker.log.length
    while (!/the load is spread.*shards have ended/s.test(broker.log.slice(logStart))) {
      const round = clients.map(async (client, partition) => {
        const { errorCode, baseOffset } = await produce(client, 't', partition, batch)
        expect(errorCode).toBe(0)
        const fetched = await fetchFrom(client, 't', partition, baseOffset, { maxWaitMs: 10_000, minBytes: 1 })
        expect(fetched.bytes).toHaveLength(batch.length)
      })
      await Promise.all(round)
      bytes += PARTITIONS * batch.length
      await afterRound()
    }
  }
  const expectAll = async () => expect(await scrape()).toEqual([bytes, bytes, bytes])

  await playCycle(expectAll)
  await playCycle(async () => undefined)
  await expectAll()
})
