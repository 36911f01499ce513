import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { type ErrorHandling, ThreadCalls } from '../../../src/base/lib/thread-calls.ts'

function connect<Api>(api: Api, errors?: ErrorHandling<Api>): ThreadCalls<Api> {
  const { port1, port2 } = new MessageChannel()
  onTestFinished(() => port1.close())
  new ThreadCalls(port2, api, errors)
  return new ThreadCalls<Api>(port1, {})
}

test('calls and notifications start in order, and each call gets its own result', async () => {
  const seen: string[] = []
  let finish = (_result: string): void => undefined
  const { call, notify } = connect({
    slow: () => new Promise<string>((resolve) => (finish = resolve)),
    add: (word: string) => seen.push(word),
  })
  const slow = call.slow()
  notify.add('first')
  expect(await call.add('second')).toBe(2)
  finish('late')
  expect([await slow, seen]).toEqual(['late', ['first', 'second']])
})

test('shared calls get one result while it is in flight, and a new one afterwards', async () => {
  let count = 0
  const { shared } = connect({ count: () => ++count })
  expect(await Promise.all([shared.count(), shared.count()])).toEqual([1, 1])
  expect(await shared.count()).toBe(2)
})

test('an expected error rejects the call, and any other stays with its thread until `rejectAll`', async () => {
  const errors: string[] = []
  const fail = (message: string) => Promise.reject(new Error(message))
  const calls = connect(
    { expected: fail, unexpected: fail },
    { rejecting: ['expected'], onError: ({ message }) => errors.push(message) },
  )
  const pending = calls.call.unexpected('broken')
  await expect(calls.call.expected('in use')).rejects.toThrow('in use')
  expect([errors, calls.isIdle]).toEqual([['broken'], false])
  calls.rejectAll(new Error('ended'))
  await expect(pending).rejects.toThrow('ended')
})

test('a call transfers a port', async () => {
  const calls = connect({ serve: (port: MessagePort) => void new ThreadCalls(port, { ping: () => 'pong' }) })
  const { port1, port2 } = new MessageChannel()
  onTestFinished(() => port1.close())
  await calls.transferring(port2).serve(port2)
  expect(await new ThreadCalls<{ ping(): string }>(port1, {}).call.ping()).toBe('pong')
})
