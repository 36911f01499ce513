// A service's thread: when it starts, and what its callers see when it ends.
import { expect, onTestFinished, test } from 'vitest'
import { ServiceThread } from '../../../src/server/broker/threads/service-thread.ts'

const PROGRAM = `
  import { parentPort, threadId } from 'node:worker_threads'
  parentPort.on('message', ({ id, method }) => {
    if (method === 'id') parentPort.postMessage({ id, result: threadId })
    if (method === 'exit') process.exit()
    if (method === 'crash') throw new Error('a bug')
    while (method === 'spin');
  })`

function threadOf(source = PROGRAM) {
  const deaths: string[] = []
  const thread = new ServiceThread<Record<'id' | 'exit' | 'crash' | 'spin', () => number>>({
    name: 'the service',
    program: new URL(`data:text/javascript,${encodeURIComponent(source)}`),
    host: {},
    onDeath: ({ message }) => deaths.push(message),
  })
  onTestFinished(() => thread.close())
  return { thread, deaths }
}

test.each([
  ['exit', "the service's thread has ended"],
  ['crash', 'a bug'],
] as const)('a death by %s fails the call, is reported once, and the next use starts anew', async (method, reason) => {
  const { thread, deaths } = threadOf()
  expect(thread.running).toBeNull()
  const first = await thread.use().call.id()
  await expect(thread.use().call[method]()).rejects.toThrow(reason)
  expect(await thread.use().call.id()).not.toBe(first)
  await thread.close()
  expect(deaths).toEqual([reason])
})

test('a program that cannot load fails its first call', async () => {
  await expect(threadOf("throw new Error('no program')").thread.use().call.id()).rejects.toThrow('no program')
})

test('neither stop nor close is a death, and close ends a thread that is stuck', async () => {
  const { thread, deaths } = threadOf()
  const first = await thread.use().call.id()
  thread.stop(new Error('it is idle'))
  expect(await thread.use().call.id()).not.toBe(first)
  await Promise.all([expect(thread.use().call.spin()).rejects.toThrow('the service is closed'), thread.close()])
  expect(() => thread.use()).toThrow('the service is closed')
  expect(deaths).toEqual([])
})
