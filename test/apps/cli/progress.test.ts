import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type Amount, ProgressLine, progressText, showingProgress } from '../../../src/apps/cli/progress.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test('the text has the amount done, the rate and the time left', () => {
  const amount = { done: 1200, total: 5000, unit: 'records' } as const
  expect(progressText(amount, 300)).toBe('1,200 of 5,000 records, 300/s, 13 s left')
  expect(progressText({ ...amount, total: null }, 300)).toBe('1,200 records, 300/s')
  expect(progressText({ done: 3, total: 40, unit: 'partitions', detail: '5 being reassigned' }, 0.25)).toBe(
    '3 of 40 partitions, 0.3/s, 3 min left, 5 being reassigned',
  )
  expect(progressText({ done: 0, total: 9e9, unit: 'bytes' }, 0)).toBe('0 of 9,000 MB')
})

test('the line is overwritten, cleared for other output, and removed when the work ends', async () => {
  let screen = ''
  const progress = new ProgressLine({
    columns: 30,
    write: (text: string) => {
      screen += text.replaceAll('\r\x1b[K', '<')
    },
  })
  let amount: Amount | null = null
  let end!: () => void
  const work = showingProgress(
    { progress },
    () => amount,
    () => new Promise<void>((resolve) => (end = resolve)),
  )
  vi.advanceTimersByTime(500)
  expect(screen, 'nothing is known yet').toBe('')
  amount = { done: 100, total: 1000, unit: 'records' }
  vi.advanceTimersByTime(500)
  amount = { done: 200, total: 1000, unit: 'records' }
  vi.advanceTimersByTime(500)
  expect(screen).toBe('<100 of 1,000 records<200 of 1,000 records, 200/s, ')
  progress.clear()
  progress.clear()
  vi.advanceTimersByTime(500)
  end()
  await work
  vi.advanceTimersByTime(5000)
  expect(screen.slice(51)).toBe('<<200 of 1,000 records, 100/s, <')
})

test('without a terminal no samples are taken', async () => {
  const sample = () => expect.unreachable()
  expect(await showingProgress({}, sample, async () => 7)).toBe(7)
  expect(vi.getTimerCount()).toBe(0)
})
