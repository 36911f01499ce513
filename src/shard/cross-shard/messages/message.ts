// Shards speak to each other in messages of 16 words over rings. Each message is a class that writes and reads its words. One
// object of it serves for all: it is filled in, written and forgotten.
//
// Word 0 is the kind, word 1 the sender's ticket, which the answer brings back. A request is answered exactly once and holds a
// credit until then (see `Peers`); what may wait for long is told, and holds none.
//
// Word 3 of a request is the sender's metadata version: a receiver that has not applied that version yet parks the message, so
// that a partition's handle means the same to both.

export interface Message {
  write(words: Int32Array, at: number): void
}

export interface Request extends Message {
  ticket: number
  /** The partition's: see `Routes`. */
  handle: number
  metadataVersion: number
}

export const ticketOf = (words: Int32Array, at: number): number => words[at + 1]!

export const metadataVersionOf = (words: Int32Array, at: number): number => words[at + 3]!
