// The simulation's clock and its queue of future events. Time stands still while an event runs.

interface ScheduledEvent {
  readonly atMs: number
  readonly order: number
  readonly action: () => void
}

export class Agenda {
  nowMs = 0
  readonly #heap: ScheduledEvent[] = []
  #order = 0

  after(ms: number, action: () => void): void {
    const heap = this.#heap
    heap.push({ atMs: this.nowMs + ms, order: this.#order++, action })
    for (let i = heap.length - 1; i > 0;) {
      const parent = (i - 1) >> 1
      if (!isBefore(heap[i]!, heap[parent]!)) return
      ;[heap[i], heap[parent]] = [heap[parent]!, heap[i]!]
      i = parent
    }
  }

  /** Runs the next event. If none is due by `ms`, advances the time to `ms` and returns false. */
  playNext(ms: number): boolean {
    if (this.#heap.length === 0 || this.#heap[0]!.atMs > ms) {
      this.nowMs = ms
      return false
    }
    const { atMs, action } = this.#take()
    this.nowMs = atMs
    action()
    return true
  }

  #take(): ScheduledEvent {
    const heap = this.#heap
    const first = heap[0]!
    const last = heap.pop()!
    if (heap.length === 0) return first
    heap[0] = last
    for (let i = 0; ;) {
      let least = i
      for (let child = 2 * i + 1; child <= 2 * i + 2 && child < heap.length; child++) {
        if (isBefore(heap[child]!, heap[least]!)) least = child
      }
      if (least === i) return first
      ;[heap[i], heap[least]] = [heap[least]!, heap[i]!]
      i = least
    }
  }
}

const isBefore = (a: ScheduledEvent, b: ScheduledEvent) => a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)
