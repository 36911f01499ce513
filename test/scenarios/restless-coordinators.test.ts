// Shards begin and end, transaction coordinators move, and neither their clients nor a scrape can tell.
import { expect, onTestFinished, test } from 'vitest'
import { endTxnApi } from '../../src/base/wire/generated/26-end-txn.ts'
import { startBroker } from '../kit/broker-process.ts'
import { Client, createTopic } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { commit, findCoordinators } from '../kit/group-client.ts'
import { restlessOptions } from '../kit/large-host.ts'
import { freePort } from '../kit/ports.ts'
import { addPartitions, initProducer } from '../kit/transaction-client.ts'
import { until } from '../kit/until.ts'

const GROUPS = Array.from({ length: 12 }, (_, number) => `group-${number}`)
/** Kafkajs uses this version, and does not repeat the request when its transaction is busy. */
const END_TXN_VERSION = 1
/** After this time a scrape goes on without a shard. On an overloaded machine a move may take longer. */
const SHARD_WAIT_MS = 2000

test('every commit and every bump of an epoch succeeds, and every scrape has every group once', async () => {
  const directory = temporaryDirectory('restless-coordinators')
  const httpPort = await freePort()
  const settings = { 'millrace.http.listener': `127.0.0.1:${httpPort}`, 'millrace.journal.bytes': 16 << 20 }
  const broker = await startBroker(restlessOptions({ directory: `${directory}/data`, settings }))
  onTestFinished(() => broker.kill().then(() => removeDirectory(directory)))
  const clients = await Promise.all(GROUPS.map(() => Client.connect(broker.port)))
  await createTopic(clients[0]!, 't', 1)
  for (const [i, group] of GROUPS.entries()) {
    await findCoordinators(clients[i]!, [group])
    await until(async () => (await commit(clients[i]!, group, 't', { 0: 0 }))[0] === 0)
  }

  const logStart = broker.log.length
  const hasCycled = () =>
    /the load is spread.*the load is gathered.*the load is spread/s.test(broker.log.slice(logStart))
  let isOver = false
  const commitAll = GROUPS.map(async (group, i) => {
    while (!isOver) expect(await commit(clients[i]!, group, 't', { 0: 0 })).toEqual([0])
  })
  const transactAll = GROUPS.map(async (transactionalId) => {
    const client = await Client.connect(broker.port)
    const producer = await initProducer(client, transactionalId)
    while (!isOver) {
      expect(await addPartitions(client, producer, 't', [0])).toEqual([0])
      const ended = await client.call(endTxnApi, { ...producer, committed: true }, END_TXN_VERSION)
      expect(ended.errorCode).toBe(0)
    }
  })
  const bumpAll = GROUPS.map(async (group) => {
    const client = await Client.connect(broker.port)
    let producer = await initProducer(client, `bumping-${group}`)
    while (!isOver) {
      const next = await initProducer(client, producer.transactionalId, producer)
      expect(next.producerEpoch).toBe(producer.producerEpoch + 1)
      producer = next
    }
  })
  let judgedCount = 0
  const scrape = async () => {
    while (!hasCycled()) {
      const beganMs = performance.now()
      const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text()
      if (performance.now() - beganMs >= SHARD_WAIT_MS) continue
      judgedCount++
      const shown = Array.from(
        text.matchAll(/^millrace_group_committed_offset\{group="([^"]+)"/gm),
        ([, group]) => group,
      )
      expect(shown.toSorted()).toEqual(GROUPS.toSorted())
    }
    isOver = true
  }
  await Promise.all([scrape(), ...commitAll, ...transactAll, ...bumpAll])
  expect(judgedCount).toBeGreaterThan(10)
})
