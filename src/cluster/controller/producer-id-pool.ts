// Hands out producer ids one by one from blocks that the controller allocates. Owned by one thread.
//
// Invariants: no id is handed out twice. At most one allocation is in flight, and all callers meanwhile share it. The
// rest of a block is lost with the process, since ids are plentiful.
import type { MetadataImage } from '../metadata/image.ts'
import type { ApiError, ResultOf } from './commands.ts'
import { PRODUCER_ID_BLOCK_SIZE } from './producer-ids.ts'

export type Allocate = () => Promise<ResultOf<'allocate-producer-ids'>>

/**
 * Whether the other brokers have left this id far behind. A partition may have forgotten the producers around it, and
 * would take a new one for one of them. The low ids of a cluster that has jumped to a site range are far behind too.
 */
export function isStaleProducerId(producerId: number, { nextProducerId, brokers }: MetadataImage): boolean {
  return nextProducerId - producerId > (brokers.count + 2) * PRODUCER_ID_BLOCK_SIZE
}

export class ProducerIdPool {
  private readonly allocate: Allocate
  private readonly isStale: (producerId: number) => boolean
  private next = 0
  private end = 0
  private allocating: Promise<ApiError | null> | null = null

  /** The rest of a block is given up once `isStale` holds for its ids. */
  constructor(allocate: Allocate, isStale: (producerId: number) => boolean = () => false) {
    this.allocate = allocate
    this.isStale = isStale
  }

  async take(): Promise<number | ApiError> {
    while (this.next === this.end || this.isStale(this.next)) {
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
