// Connections to other nodes, with names that the test resolves and real sockets.
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { realClock } from '../../../src/base/lib/real-env.ts'
import type { ResolvedName } from '../../../src/base/native/contract.ts'
import { NodeConnector } from '../../../src/server/broker/node-connector.ts'

function connectorWith(name: ResolvedName) {
  const known = { name }
  return { known, connector: new NodeConnector(() => known.name, realClock) }
}

async function listen(host: string, port = 0) {
  const server = createServer((socket) => socket.resume()).listen(port, host)
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  return { server, port: (server.address() as AddressInfo).port }
}

test('a refused connection counts only at an address that was reached before', async () => {
  const { known, connector } = connectorWith({ addresses: ['127.0.0.2'], error: null })
  const { server, port } = await listen('127.0.0.1')
  const node = { host: 'node-1', port }
  expect(await connector.isRefused(node)).toBe(false)
  known.name = { addresses: ['127.0.0.2', '127.0.0.1'], error: null }
  expect(await connector.reach(node)).toEqual({ host: '127.0.0.1', port })
  await once(server.close(), 'close')
  expect(await connector.isRefused(node)).toBe(true)
  await expect(connector.connect(node, 'test', 60_000)).rejects.toMatchObject({ isRefused: true })
  known.name = { addresses: ['127.0.0.2'], error: null }
  await expect(connector.connect(node, 'test', 60_000)).rejects.toMatchObject({ isRefused: false })
})

test('a connection waits for the first look-up, and uses the last address when later ones fail', async () => {
  const { known, connector } = connectorWith({ addresses: [], error: null })
  const { port } = await listen('127.0.0.1')
  const reached = connector.reach({ host: 'node-1', port })
  known.name = { addresses: ['127.0.0.1'], error: 'Temporary failure in name resolution' }
  expect(await reached).toEqual({ host: '127.0.0.1', port })
})

test('a name that has never resolved is named in the error', async () => {
  const { connector } = connectorWith({ addresses: [], error: 'Name or service not known' })
  await expect(connector.connect({ host: 'node-1', port: 9093 }, 'test', 60_000)).rejects.toThrow(
    'cannot connect to node-1:9093: the name does not resolve: Name or service not known',
  )
})

test('a connection closes when its name gets another address, even if the old one still accepts', async () => {
  const { known, connector } = connectorWith({ addresses: ['127.0.0.1'], error: null })
  const { server, port } = await listen('127.0.0.1')
  const connecting = connector.connect({ host: 'node-1', port }, 'test', 60_000)
  const [socket] = (await once(server, 'connection')) as [Socket]
  known.name = { addresses: ['127.0.0.2'], error: null }
  await expect(connecting).rejects.toThrow('the name has another address now')
  socket.destroy()
})

test('a node reaches its own listener where it is bound, whatever it advertises', async () => {
  const { connector } = connectorWith({ addresses: [], error: 'Name or service not known' })
  const { port } = await listen('127.0.0.1')
  connector.addLocal({ host: 'outside', port: 19_093 }, { host: '127.0.0.1', port })
  expect(await connector.reach({ host: 'outside', port: 19_093 })).toEqual({ host: '127.0.0.1', port })
})
