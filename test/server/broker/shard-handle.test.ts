// How the control thread learns that a shard on the calling thread has ended.
import type { MessagePort } from 'node:worker_threads'
import { expect, test } from 'vitest'
import { callingThread, ShardHandle } from '../../../src/server/broker/threads/shard-handle.ts'
import type { ControlApi, ShardData } from '../../../src/server/broker/threads/thread-apis.ts'
import { createSharedMemory } from '../../../src/server/shard/shared-memory.ts'

function shardThat(run: (port: MessagePort) => void, isNeeded = true) {
  const failures: string[] = []
  const thread = callingThread((_, port) => run(port))
  const control: Pick<ControlApi, 'onFatal'> = { onFatal: ({ message }) => failures.push(message) }
  const options = { index: 0, shared: createSharedMemory(1, 1 << 20), isNeeded }
  return {
    shard: new ShardHandle(thread, control as ControlApi, options),
    start: () => thread.start({} as ShardData),
    failures,
  }
}

test('a shard that ends before it is closed fails the broker, and the shutdown does not wait for it', async () => {
  const { shard, start, failures } = shardThat((port) => port.close())
  start()
  await shard.settle()
  expect(failures).toEqual(['the shard has ended'])
  await expect(shard.close(0)).rejects.toThrow('the shard has ended')
})

test('a shard that ends while it drains its logs fails the broker, and does not count as closed', async () => {
  const { shard, start, failures } = shardThat((port) => port.once('message', () => port.close()))
  start()
  await expect(shard.close(0)).rejects.toThrow('the shard has ended')
  expect(failures).toEqual(['the shard has ended'])
})

test('a shard that throws at its start can be terminated', async () => {
  const { shard, start, failures } = shardThat(() => {
    throw new Error('EMFILE')
  })
  expect(start).toThrow('EMFILE')
  await shard.terminate()
  expect(failures).toEqual([])
})

test('a shard that ends before the node needs it fails only its own beginning', async () => {
  const { shard, start, failures } = shardThat((port) => port.close(), false)
  start()
  await expect(shard.unlessFailed(shard.call.openEmpty())).rejects.toThrow('the shard has ended')
  expect(failures).toEqual([])
})
