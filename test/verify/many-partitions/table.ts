// The size and the results of one part of the script.
import type { Report } from '../lib/verify.ts'

const STALL_MS_MAX = 50
const GROWTH_MAX = 2
/** Apache Kafka accepts no more in one request. */
const PARTITIONS_PER_REQUEST = 10_000

interface Size {
  readonly topics: number
  readonly partitions: number
  readonly restarts: number
  readonly isSmall: boolean
}

export class Table {
  readonly report: Report
  readonly size: Size
  #longest = { stallMs: 0, step: '' }

  constructor(report: Report, size: Size) {
    this.report = report
    this.size = size
  }

  /** Returns names for topics, in a list for each request. */
  names(prefix: string, count = this.size.topics): string[][] {
    const names = Array.from({ length: count }, (_, i) => `${prefix}${i}`)
    const step = Math.max(1, Math.floor(PARTITIONS_PER_REQUEST / this.size.partitions))
    return Array.from({ length: Math.ceil(count / step) }, (_, i) => names.slice(i * step, (i + 1) * step))
  }

  /** `stallMs` is the longest stall of a control thread. It is left out where a stall does no harm. */
  row(step: string, ms: number, stallMs?: number, note = ''): void {
    const stall = stallMs === undefined ? '' : `stall ${stallMs.toFixed(0).padStart(5)} ms  ${note}`
    this.report.say(`${step.padEnd(44)} ${ms.toFixed(0).padStart(7)} ms   ${stall}`)
    if (stallMs !== undefined && stallMs > this.#longest.stallMs) this.#longest = { stallMs, step }
  }

  /** The figures are bytes of heap for each partition. */
  growth(thread: string, before: number, after: number): void {
    const { restarts, isSmall } = this.size
    const factor = after / before
    const claim = `${thread}: ${before.toFixed(0)} bytes a partition, × ${factor.toFixed(2)} after ${restarts} rolling restarts`
    // A few partitions take less memory than the code that is compiled meanwhile.
    if (isSmall) this.report.say(claim)
    else this.report.check(factor <= GROWTH_MAX, claim)
  }

  checkStalls(): void {
    const { stallMs, step } = this.#longest
    this.report.check(stallMs < STALL_MS_MAX, `the control thread stalls for ${stallMs.toFixed(0)} ms at most: ${step}`)
  }
}
