// Statistics for few samples: the median, the range, and a prediction interval.

interface Range {
  readonly least: number
  readonly greatest: number
}

export function median(values: readonly number[]): number {
  return quantile(values, 0.5)
}

/** Interpolates between samples. */
export function quantile(values: readonly number[], fraction: number): number {
  const sorted = [...values].sort((a, b) => a - b)
  const at = (sorted.length - 1) * fraction
  const below = sorted[Math.floor(at)]!
  const above = sorted[Math.ceil(at)]!
  return below === above ? below : below + (above - below) * (at - Math.floor(at))
}

export function spreadOf(values: readonly number[]) {
  return { median: median(values), least: Math.min(...values), greatest: Math.max(...values), count: values.length }
}

/** Student's t at 95 %, two-sided, for one to nine degrees of freedom. */
const STUDENT = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262]

/**
 * Returns the 95 % prediction interval for one more ratio, from their logarithms, or null for a single ratio. The range
 * of three samples would not do: it holds the median of three more only 60 % of the time.
 */
export function expectedOf(ratios: readonly number[]): Range | null {
  const count = ratios.length
  if (count < 2) return null
  const logs = ratios.map(Math.log)
  const mean = logs.reduce((sum, log) => sum + log, 0) / count
  const variance = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / (count - 1)
  const reach = STUDENT[Math.min(count - 1, STUDENT.length) - 1]! * Math.sqrt(variance * (1 + 1 / count))
  return { least: Math.exp(mean - reach), greatest: Math.exp(mean + reach) }
}

/** An interval wider than this factor predicts nothing. */
const TELLING_RATIO_MAX = 100

export function isTelling({ least, greatest }: Range) {
  return greatest <= TELLING_RATIO_MAX * least
}

/** Compares at the precision that results print. */
export function isWithin(value: number, { least, greatest }: Range): boolean {
  const round = (each: number) => Number(each.toPrecision(3))
  return round(least) <= round(value) && round(value) <= round(greatest)
}

/** Formats with three significant digits, and an integer in full. */
export function digits(value: number | undefined): string {
  if (value === undefined || Number.isNaN(value)) return '–'
  if (Number.isInteger(value) || Math.abs(value) >= 100) return Math.round(value).toLocaleString('en-US')
  return value.toPrecision(3)
}

export function rangeText({ least, greatest }: Range) {
  return `${digits(least)}–${digits(greatest)}`
}

export function spreadText({ median: middle, least, greatest, count }: ReturnType<typeof spreadOf>) {
  if (Number.isNaN(middle)) return 'unknown'
  return count === 1 ? digits(middle) : `${digits(middle)} [${rangeText({ least, greatest })}]`
}
