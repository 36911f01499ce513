import { expect, test } from 'vitest'
import { Call } from '../../../src/server/api/call.ts'
import { CallPool } from '../../../src/server/api/call-pool.ts'

class AnyCall extends Call {
  override encode(): void {}
  override finish(): void {}
}

test('the memory that calls retain from large requests is bounded, even while they serve small ones', () => {
  let made = 0
  const pool = new CallPool(
    () => {
      made++
      return new AnyCall()
    },
    { callsMax: 100, bytesMax: 1000 },
  )
  const serve = (costBytes: number) => {
    const call = pool.take()
    call.costBytes = costBytes
    return call
  }
  const holding: AnyCall[] = []
  for (let round = 0; round < 50; round++) {
    pool.give(serve(300))
    holding.push(serve(1))
  }
  expect(holding.filter(({ keptBytes }) => keptBytes === 300)).toHaveLength(3)
  expect(made).toBe(50 + 47)
  for (const call of holding) pool.give(call)
  expect(serve(1).keptBytes).toBeLessThanOrEqual(1)
})
