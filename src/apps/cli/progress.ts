// Shows the progress of long work in the last line of a terminal: the amount done, the rate and the time left. The line
// is overwritten in place, and cleared when the work ends. Short work never shows one.
import { durationText } from '../../base/lib/duration-text.ts'

const INTERVAL_MS = 500
/** The rate is computed over this many recent samples, so that it follows changes. */
const SAMPLES = 20
const CLEAR_LINE = '\r\x1b[K'
const MEGABYTE = 1e6

export interface Amount {
  readonly done: number
  /** It is null if the total is unknown. */
  readonly total: number | null
  readonly unit: 'records' | 'partitions' | 'bytes' | 'changes'
  /** Text for the end of the line. */
  readonly detail?: string
}

/** Other output to the terminal must call `clear` first. The next sample draws the line again. */
export class ProgressLine {
  readonly #terminal: { readonly columns?: number; write(text: string): unknown }
  #isShown = false

  constructor(terminal: { readonly columns?: number; write(text: string): unknown }) {
    this.#terminal = terminal
  }

  show(text: string): void {
    // A line that wraps cannot be overwritten.
    this.#terminal.write(`${CLEAR_LINE}${text.slice(0, (this.#terminal.columns || 80) - 1)}`)
    this.#isShown = true
  }

  clear(): void {
    if (this.#isShown) this.#terminal.write(CLEAR_LINE)
    this.#isShown = false
  }
}

/**
 * Runs the work, and shows its progress on a terminal. `sample` is called periodically, and returns null while nothing
 * is known.
 */
export async function showingProgress<Found>(
  { progress }: { readonly progress?: ProgressLine },
  sample: () => Amount | null,
  work: () => Promise<Found>,
): Promise<Found> {
  if (progress === undefined) return work()
  const samples: [atMs: number, done: number][] = []
  const timer = setInterval(() => {
    const amount = sample()
    if (amount === null) return progress.clear()
    samples.push([performance.now(), amount.done])
    if (samples.length > SAMPLES) samples.shift()
    progress.show(progressText(amount, rateOf(samples)))
  }, INTERVAL_MS)
  try {
    return await work()
  } finally {
    clearInterval(timer)
    progress.clear()
  }
}

function rateOf(samples: readonly (readonly [atMs: number, done: number])[]): number {
  const [firstMs, first] = samples[0]!
  const [lastMs, last] = samples.at(-1)!
  return lastMs === firstMs ? 0 : Math.max(0, (last - first) / ((lastMs - firstMs) / 1000))
}

/** Returns text such as `1,200 of 5,000 records, 300/s, 13 s left`. */
export function progressText({ done, total, unit, detail }: Amount, perSecond: number): string {
  const isBytes = unit === 'bytes'
  const count = (amount: number) => Math.round(isBytes ? amount / MEGABYTE : amount).toLocaleString('en')
  const name = isBytes ? 'MB' : unit
  const left = total === null ? null : Math.max(0, total - done)
  return [
    total === null ? `${count(done)} ${name}` : `${count(done)} of ${count(total)} ${name}`,
    ...(perSecond > 0 ? [isBytes ? `${count(perSecond)} MB/s` : `${rateText(perSecond)}/s`] : []),
    ...(perSecond > 0 && left !== null ? [`${durationText(left / perSecond)} left`] : []),
    ...(detail === undefined ? [] : [detail]),
  ].join(', ')
}

/** A partition may take longer than a second, so a rate below 10 keeps one digit. */
function rateText(perSecond: number): string {
  return perSecond.toLocaleString('en', { maximumSignificantDigits: perSecond < 10 ? 1 : 3 })
}
