// Places the records that millrace's tools write into a topic that may have grown. Such a topic takes a key only where
// its own hash puts it, which may not be where the key was before.

import { hashOfKey, UNPLACED } from '../../../base/model/key-hashes.ts'
import type { Client } from '../../../client/client.ts'
import { lastStepOf } from '../model/growth.ts'
import { grownTopicsAt } from './state.ts'

/** Returns the partition that the topic demands for the key, or else `preferred`. */
export type Placement = (key: Uint8Array | null, preferred: number) => number

export async function placementOf(broker: Client, topic: string): Promise<Placement> {
  const growth = (await grownTopicsAt(broker, [topic]))[0]?.growth
  return (key, preferred) => {
    if (growth === undefined || key === null) return preferred
    const hashed = hashOfKey(growth.hash, key, 0, key.length)
    return hashed === UNPLACED ? preferred : hashed % lastStepOf(growth).to
  }
}
