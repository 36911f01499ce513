// The services of a broker in this process. Its shard runs on the calling thread, so every worker is a service's.
import { once } from 'node:events'
import { createServer } from 'node:net'
import type { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { TIERED } from '../../features/tier/history.ts'
import { Client, createTopic } from '../../kit/client.ts'
import { send } from '../../kit/http.ts'
import { freePorts } from '../../kit/ports.ts'
import { retry, until } from '../../kit/until.ts'
import { millracePackage, numbered, Rest } from '../../services/registry/rest.ts'

const HTTP = 'millrace.http.listener'
const REGISTRY = 'millrace.schema.registry.listener'

/** Collects the workers that start during a test. All must have ended with it. */
function watchWorkers(): Worker[] {
  const workers: Worker[] = []
  const onWorker = (worker: Worker) => workers.push(worker)
  process.on('worker', onWorker)
  onTestFinished(() => {
    process.off('worker', onWorker)
    expect(workers.filter(({ threadId }) => threadId >= 0)).toHaveLength(0)
  })
  return workers
}

async function start(ports: Record<string, number | undefined> = {}) {
  const listeners = Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, `127.0.0.1:${port}`]))
  const broker = await millracePackage.Broker.start({
    memory: true,
    settings: { ...listeners, 'millrace.log.level': 'fatal' },
  })
  onTestFinished(() => broker.close())
  return broker
}

async function occupy(port: number) {
  const server = createServer().listen(port, '127.0.0.1').unref()
  await once(server, 'listening')
  return () => once(server.close(), 'close')
}

test('services that are off or unused start no thread', async () => {
  const workers = watchWorkers()
  const [port] = await freePorts(1)
  await start({ [HTTP]: port })
  expect((await send(port!, '/metrics')).status).toBe(200)
  expect(workers).toHaveLength(0)
})

test.each([HTTP, REGISTRY] as const)('a start that finds %s in use releases the other port', async (name) => {
  watchWorkers()
  const [first, second] = await freePorts(2)
  const ports = { [HTTP]: first, [REGISTRY]: second }
  const release = await occupy(ports[name]!)
  await expect(start(ports)).rejects.toThrow(`cannot listen on 127.0.0.1:${ports[name]}: the address is in use`)
  await release()
  await start(ports)
})

test('a registry that dies returns with its schemas, as soon as its port is free', async () => {
  const workers = watchWorkers()
  const [port] = await freePorts(1)
  const rest = new Rest((await start({ [REGISTRY]: port })).schemaRegistryUrl)
  await rest.register('orders', numbered(1))
  await workers[0]!.terminate()
  const release = await occupy(rest.port)
  await until(() => workers[1]?.threadId === -1)
  await release()
  expect(await retry(() => rest.call('GET /subjects'))).toEqual(['orders'])
})

test('a console that dies returns with the next request', async () => {
  const workers = watchWorkers()
  const [port] = await freePorts(1)
  await start({ [HTTP]: port })
  await send(port!, '/console/api/topics')
  await workers[0]!.terminate()
  expect((await send(port!, '/console/api/topics')).status).toBe(200)
})

test("the death of the tier's thread fails the broker", async () => {
  const workers = watchWorkers()
  const broker = await start()
  await createTopic(await Client.connect(broker.port), 'events', 1, TIERED)
  await until(() => workers.length > 0)
  await workers[0]!.terminate()
  expect((await broker.failed).message).toBe("the tier's thread has ended")
})
