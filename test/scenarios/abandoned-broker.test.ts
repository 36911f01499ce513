// A broker that is abandoned while its control thread writes to a log directory.
import { expect, onTestFinished, test, vi } from 'vitest'
import { createTopic } from '../kit/client.ts'
import { fromDist, TestBroker } from '../kit/test-broker.ts'

test('a write that fails while the broker is abandoned is no failure, and ends before the directory is unlocked', async () => {
  const { nodeFiles } = await fromDist<typeof import('../../src/base/lib/file-calls.ts')>('base/lib/file-calls.js')
  const { rename } = nodeFiles
  let failWrite: ((error: Error) => void) | undefined
  let isArmed = false
  const spy = vi.spyOn(nodeFiles, 'rename').mockImplementation((from, to) => {
    if (!isArmed || !to.endsWith('millrace.last-run')) return rename(from, to)
    return new Promise((_, reject) => {
      failWrite = reject
    })
  })
  onTestFinished(() => spy.mockRestore())
  const broker = await TestBroker.start()
  onTestFinished(() => broker.destroy())
  isArmed = true
  await createTopic(await broker.connect(), 'fast', 1, { 'millrace.durability': 'os' })
  await vi.waitFor(() => expect(failWrite).toBeDefined())

  isArmed = false
  let isAbandoned = false
  const abandoned = broker.crash().then(() => {
    isAbandoned = true
  })
  // Another broker starts and stops meanwhile, which takes longer than it takes to terminate a shard.
  await (await TestBroker.start()).destroy()
  expect(isAbandoned).toBe(false)
  failWrite!(new Error('the write is cancelled'))
  await abandoned
  expect(broker.failure).toBeNull()
})
