// The services of a broker in this process. Its shard runs on the calling thread, so every worker is a service's.
import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, test } from 'vitest'
import { send } from '../../kit/http.ts'
import { freePorts } from '../../kit/ports.ts'
import { retry, until } from '../../kit/until.ts'
import { numbered, Rest } from '../../services/registry/rest.ts'
import { start, watchWorkers } from './service-threads.ts'

const HTTP = 'millrace.http.listener'
const REGISTRY = 'millrace.schema.registry.listener'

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
  await send(port!, '/console/api/login')
  await workers[0]!.terminate()
  expect((await send(port!, '/console/api/login')).status).toBe(200)
})
