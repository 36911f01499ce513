// Hands a connection to a shard, from the control thread or from the shard that has served it so far.

import { ConnectionUse } from '../../../../base/model/connection-use.ts'
import { MESSAGE_WORDS } from '../../../../base/ring/descriptor.ts'
import { ACCEPTED } from './kinds.ts'
import type { Message } from './message.ts'

const USE_WORD = 7

/** From the control thread `metadataVersion` is 0, `isKnown` false, and `use` empty. */
export class AcceptedConnection implements Message {
  descriptor = 0
  metadataVersion = 0
  listener = 0
  addressSlot = 0
  isKnown = false
  use = new ConnectionUse()

  write(words: Int32Array, at: number): void {
    words[at] = ACCEPTED
    words[at + 1] = 0
    words[at + 2] = this.descriptor
    words[at + 3] = this.metadataVersion
    words[at + 4] = this.listener
    words[at + 5] = this.addressSlot
    words[at + 6] = this.isKnown ? 1 : 0
    this.use.write(words, at + USE_WORD, MESSAGE_WORDS - USE_WORD)
  }

  read(words: Int32Array, at: number): this {
    this.descriptor = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.listener = words[at + 4]!
    this.addressSlot = words[at + 5]!
    this.isKnown = words[at + 6] === 1
    this.use = new ConnectionUse().read(words, at + USE_WORD, MESSAGE_WORDS - USE_WORD)
    return this
  }
}
