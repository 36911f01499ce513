// The sender has found no slot for a fetch session. The receiver evicts its unused sessions, which frees theirs.
import { EVICT_SESSIONS } from './kinds.ts'
import type { Message } from './message.ts'

export const evictSessions: Message = {
  write(words, at) {
    words[at] = EVICT_SESSIONS
  },
}
