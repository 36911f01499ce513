import { expect, test } from 'vitest'
import { Arena, createArenaMemory } from '../../../src/base/memory/arena.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { ColdCall } from '../../../src/server/api/cold-call.ts'
import { LongResponses } from '../../../src/server/net/long-responses.ts'

const BLOCK_BYTES = 4096

const newArena = () => new Arena(createArenaMemory(8 * BLOCK_BYTES, BLOCK_BYTES))

function* steps(history: string[], name: string, count: number): Generator<void> {
  for (let step = 0; step < count; step++) {
    history.push(name)
    yield
  }
}

test('responses of a similar size take turns, and a much shorter one passes them', async () => {
  const responses = new LongResponses(newArena())
  const history: string[] = []
  const run = (name: string, count: number) => responses.run(steps(history, name, count), count, { isClosed: false })
  await Promise.all([run('a', 9), run('b', 9), run('c', 2)])
  expect(history.join('')).toBe('acacaaaaaaabbbbbbbbb')
})

test('a response that fails, or whose connection has closed, does not hold up the next', async () => {
  const responses = new LongResponses(newArena())
  const history: string[] = []
  const failing = {
    next(): never {
      throw new Error('a fault')
    },
  }
  const outcomes = await Promise.allSettled([
    responses.run(failing, 2, { isClosed: false }),
    responses.run(steps(history, 'a', 2), 2, { isClosed: true }),
    responses.run(steps(history, 'b', 2), 2, { isClosed: false }),
  ])
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled'])
  expect(history).toEqual(['b', 'b'])
})

test('unsent responses hold a quarter of the arena at most, and release it when they finish', () => {
  const arena = newArena()
  const responses = new LongResponses(arena)
  const slow = new ColdCall()
  for (let i = 0; i < 10; i++) responses.keep(new Uint8Array(BLOCK_BYTES / 2), slow)
  expect([slow.lendsRecords, arena.heldBytes()]).toEqual([true, 2 * BLOCK_BYTES])

  const next = new ColdCall()
  const writer = new Writer()
  responses.keep(Uint8Array.of(1, 2, 3), next)(writer)
  expect([next.lendsRecords, [...writer.written()]]).toEqual([false, [1, 2, 3]])

  slow.finish()
  expect(arena.heldBytes()).toBe(0)
  responses.keep(Uint8Array.of(1), next)
  expect(next.lendsRecords).toBe(true)
})
