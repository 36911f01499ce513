// Memory runs short at the sender, and others may hold some of it: they drain what they have.
import { RELIEVE } from './kinds.ts'
import type { Message } from './message.ts'

export const relieve: Message = {
  write(words, at) {
    words[at] = RELIEVE
  },
}
