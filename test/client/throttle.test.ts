import { afterEach, expect, test, vi } from 'vitest'
import { realClock } from '../../src/base/lib/real-env.ts'
import { startTimeout, Throttle } from '../../src/client/throttle.ts'

afterEach(() => vi.useRealTimers().restoreAllMocks())

test('a timeout begins when the pause ends, which the response to a later request may show early', () => {
  vi.useFakeTimers({ now: 0 })
  vi.spyOn(realClock, 'nowMs').mockImplementation(() => Date.now())
  const throttle = new Throttle()
  const timedOutAtMs: number[] = []
  const timeOut = () => {
    startTimeout(
      100,
      () => throttle,
      () => timedOutAtMs.push(Date.now()),
    )
    vi.runAllTimers()
  }
  throttle.heed({ response: { throttleTimeMs: 5000 } }, 0)
  throttle.heed({ throttleTimeMs: 0 }, 0)
  timeOut()
  throttle.heed({ throttleTimeMs: 60_000 }, 5100)
  vi.advanceTimersByTime(900)
  throttle.heed({ throttleTimeMs: 0 }, 5200)
  timeOut()
  expect(timedOutAtMs).toEqual([5100, 6100])
})
