// The tier's thread saves the cluster's state as a client of its own node.
import { expect, onTestFinished, test, vi } from 'vitest'
import { Client } from '../../../src/client/client.ts'
import { SavedStates } from '../../../src/features/tier/service/cluster/saved-states.ts'
import { MemoryStore } from '../../../src/features/tier/service/stores/memory-store.ts'
import { TestBroker } from '../../kit/test-broker.ts'

test('states are saved over one connection, which is replaced when it is lost', async () => {
  const broker = await TestBroker.start()
  onTestFinished(() => broker.destroy())
  const route = { address: { host: '127.0.0.1', port: broker.port }, tls: null, login: null }
  const states = new SavedStates(new MemoryStore())
  const connect = vi.spyOn(Client, 'connect')
  onTestFinished(() => connect.mockRestore())
  for (let i = 0; i < 3; i++) await states.save('node', structuredClone(route))
  expect(connect).toHaveBeenCalledOnce()
  const client: Client = await connect.mock.results[0]!.value
  client.close()
  await vi.waitFor(() => states.save('node', route), 30_000)
  expect(connect).toHaveBeenCalledTimes(2)
})
