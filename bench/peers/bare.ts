// The bare program: the null broker with a durable store. It validates each batch, fsyncs it in a journal before it
// acknowledges, and appends it to one file. That is the least that a durable broker does. It runs row 23.
import { join } from 'node:path'
import type { StartOptions } from '../compare/peer.ts'
import type { Server } from '../compare/server.ts'
import { startWith } from './null.ts'

/** The widest of the everyday loads has this many. */
const PARTITIONS = 600

export const settings = { default: {}, tuned: {} }

export const name = 'bare'
export const title = 'bare program'
export const forgets = true
export const warmUpSecondsMax = 0
/** Its file only grows. */
export const startsForEachSample = true
export const guarantee = 'both fsync a batch before they acknowledge it with acks=all'

export const install = () => 'the bare program'

export function start({ directory, hasConsumers }: StartOptions): Promise<Server> {
  // Consumers are served from a copy in memory, which other loads should not pay for.
  const keep = hasConsumers ? 1 : 0
  return startWith({ partitions: PARTITIONS, keep, store: join(directory, 'log'), durable: 1 })
}
