// A shard's own port to the tier's thread.
import { once } from 'node:events'
import { type MessagePort, Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { ThreadCalls } from '../../../src/base/lib/thread-calls.ts'
import { type TierPortApi, tierPort } from '../../../src/features/tier/service/tier-port.ts'
import { Client, createTopic } from '../../kit/client.ts'
import { send } from '../../kit/http.ts'
import { freePorts } from '../../kit/ports.ts'
import { fill, numbers, read, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'

/** This worker is the control thread of a broker. A message blocks it until `gate` is set, or for half a minute. */
const CONTROL_THREAD = `
  const { parentPort, workerData: { url, options, gate } } = require('node:worker_threads')
  import(url).then(async ({ Broker }) => {
    const broker = await Broker.start(options)
    parentPort.on('message', (command) => {
      if (command === 'close') return broker.close().then(() => parentPort.close())
      parentPort.postMessage('blocked')
      parentPort.postMessage(Atomics.wait(gate, 0, 0, 30_000))
    })
    parentPort.postMessage(broker.port)
  })`

test('cache misses are served while the control thread is blocked', async () => {
  const [httpPort] = await freePorts(1)
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const settings = {
    'remote.log.manager.task.interval.ms': 50,
    'millrace.http.listener': `127.0.0.1:${httpPort}`,
    'millrace.shards.gather.ms': -1,
  }
  const url = new URL('../../../dist/esm/index.js', import.meta.url).href
  const workerData = { url, options: { memory: true, shards: 2, settings }, gate }
  const control = new Worker(CONTROL_THREAD, { eval: true, workerData })
  const client = await Client.connect((await once(control, 'message'))[0])
  onTestFinished(async () => {
    control.postMessage('close')
    await once(control, 'exit')
  })
  const cachedBytes = async () =>
    Number(/^millrace_tier_cache_bytes (\d+)/m.exec((await send(httpPort!, '/metrics')).text)![1])
  await createTopic(client, 'events', 1, TIERED)
  await fill(client, 0, 250)
  await untilEvicted(client, 200)
  expect(await cachedBytes()).toBe(0)

  control.postMessage('block')
  await once(control, 'message')
  const woken = once(control, 'message')
  expect(await read(client)).toEqual(numbers(0, 250))
  Atomics.store(gate, 0, 1)
  Atomics.notify(gate, 0)
  expect(await woken).not.toEqual(['timed-out'])
  expect(await cachedBytes()).toBeGreaterThan(2_000_000)
})

/** `far` has the ends that the tier's thread would get. */
function unserved() {
  const far: MessagePort[] = []
  const tier = tierPort(async (port) => void far.push(port))
  onTestFinished(tier.close)
  return { tier, far }
}

function serve(port: MessagePort): void {
  new ThreadCalls<object, TierPortApi>(port, { call: async (name) => name })
}

test('the first call opens the port, and calls wait for a thread that starts late', async () => {
  const { tier, far } = unserved()
  expect(far).toHaveLength(0)
  const results = Promise.all([tier.call('marked', []), tier.call('traffic', [])])
  serve(far[0]!)
  expect(await results).toEqual(['marked', 'traffic'])
})

test('a thread that dies before it takes the port fails the call, and the next call reaches its successor', async () => {
  const { tier, far } = unserved()
  const lost = tier.call('marked', [])
  new Worker('', { eval: true }).postMessage(far[0], [far[0]!])
  await expect(lost).rejects.toThrow('is closed')
  const next = tier.call('marked', [])
  serve(far[1]!)
  expect(await next).toBe('marked')
})

test('a shutdown fails the calls in flight', async () => {
  const { tier } = unserved()
  const call = tier.call('marked', [])
  tier.close()
  await expect(call).rejects.toThrow('is closed')
})

test('each call gets the reason why there is no tier', async () => {
  const tier = tierPort(() => Promise.reject(new Error('no store')))
  await expect(tier.call('marked', [])).rejects.toThrow('no store')
  await expect(tier.call('marked', [])).rejects.toThrow('no store')
})
