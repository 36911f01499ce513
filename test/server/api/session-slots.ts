// The slots for fetch sessions of a node that has one shard.
import type { SessionSlots } from '../../../src/server/api/fetch-sessions.ts'

export function sessionSlots(count: number): SessionSlots {
  let freeCount = count
  return {
    take() {
      if (freeCount === 0) return false
      freeCount--
      return true
    },
    give() {
      freeCount++
    },
    reclaim() {},
  }
}
