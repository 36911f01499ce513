// Hands out producer ids one by one from blocks that the controller allocates. Owned by one thread.
//
// Invariants: no id is handed out twice. At most one allocation is in flight, and all callers meanwhile share it. The
// rest of a block is lost with the process, since ids are plentiful.
import type { ApiError, ResultOf } from './commands.ts'

export type Allocate = () => Promise<ResultOf<'allocate-producer-ids'>>

export class ProducerIdPool {
  private readonly allocate: Allocate
  private readonly isRetired: (producerId: number) => boolean
  private next = 0
  private end = 0
  private allocating: Promise<ApiError | null> | null = null

  /** The rest of a block is given up once `isRetired` holds for its ids. */
  constructor(allocate: Allocate, isRetired: (producerId: number) => boolean = () => false) {
    this.allocate = allocate
    this.isRetired = isRetired
  }

  async take(): Promise<number | ApiError> {
    while (this.next === this.end || this.isRetired(this.next)) {
      this.allocating ??= this.refill()
      const error = await this.allocating
      if (error !== null) return error
    }
    return this.next++
  }

  private async refill(): Promise<ApiError | null> {
    try {
      const result = await this.allocate()
      if (result.error !== null) return result.error
      this.next = result.first
      this.end = result.first + result.count
      return null
    } finally {
      this.allocating = null
    }
  }
}
