// TLS handshakes take more threads only while those that they have are behind.
import { expect, test } from 'vitest'
import { HandshakerPool } from '../../../src/server/net/handshaker-pool.ts'

function poolOf(shardsMax: number, threadsPossible = Number.POSITIVE_INFINITY) {
  const threads: { tickets: number[]; certificates: string[]; finish(): void }[] = []
  const finished: number[] = []
  const createHandshaker = (_timeoutMs: number, onHandshake: (ticket: number) => void) => {
    if (threads.length === threadsPossible) throw new Error('EAGAIN')
    const tickets: number[] = []
    const certificates: string[] = []
    threads.push({ tickets, certificates, finish: () => onHandshake(tickets.shift()!) })
    return {
      accept: (ticket: number) => tickets.push(ticket),
      configure: (slot: number, { cert }: { cert: string }) => certificates.splice(slot, 1, cert),
    }
  }
  const pool = new HandshakerPool({ createHandshaker } as never, 1000, shardsMax, (ticket) => finished.push(ticket))
  let lastTicket = 0
  const accept = (count: number) => {
    for (let i = 0; i < count; i++) pool.accept(++lastTicket, 0, -1)
  }
  return { pool, threads, finished, accept }
}

test('a thread that keeps up stays alone', () => {
  const { threads, finished, accept } = poolOf(63)
  for (let i = 0; i < 100; i++) {
    accept(1)
    threads[0]!.finish()
  }
  expect(threads).toHaveLength(1)
  expect(finished).toHaveLength(100)
})

test('a crowd gets a thread for every four shards, and each has the latest certificate', () => {
  const { pool, threads, accept } = poolOf(15)
  pool.configure(0, { cert: 'old' } as never)
  accept(20)
  pool.configure(0, { cert: 'new' } as never)
  accept(380)
  expect(threads.map(({ tickets }) => tickets.length)).toEqual([100, 100, 100, 100])
  expect(threads.flatMap(({ certificates }) => certificates)).toEqual(['new', 'new', 'new', 'new'])
})

test('without room for another thread, the present ones take every socket', () => {
  const { threads, accept } = poolOf(63, 2)
  accept(400)
  expect(threads.map(({ tickets }) => tickets.length)).toEqual([200, 200])
})
