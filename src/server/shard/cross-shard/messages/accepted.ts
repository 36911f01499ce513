// Hands a connection to a shard, from the control thread or from the shard that has served it so far.

import { ACCEPTED } from './kinds.ts'
import type { Message } from './message.ts'

/** From the control thread `metadataVersion` and `topicBits` are 0, and `isKnown` false. */
export class AcceptedConnection implements Message {
  descriptor = 0
  metadataVersion = 0
  listener = 0
  addressSlot = 0
  isKnown = false
  topicBits = 0

  write(words: Int32Array, at: number): void {
    words[at] = ACCEPTED
    words[at + 1] = 0
    words[at + 2] = this.descriptor
    words[at + 3] = this.metadataVersion
    words[at + 4] = this.listener
    words[at + 5] = this.addressSlot
    words[at + 6] = this.isKnown ? 1 : 0
    words[at + 7] = this.topicBits
  }

  read(words: Int32Array, at: number): this {
    this.descriptor = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.listener = words[at + 4]!
    this.addressSlot = words[at + 5]!
    this.isKnown = words[at + 6] === 1
    this.topicBits = words[at + 7]!
    return this
  }
}
