// The sender is short of memory. The receiver may hold some of its blocks, and drains its tails to free them.
import { RELIEVE } from './kinds.ts'
import type { Message } from './message.ts'

export const relieve: Message = {
  write(words, at) {
    words[at] = RELIEVE
  },
}
