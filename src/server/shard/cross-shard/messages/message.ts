// Shards send each other messages of 16 words over rings. Each kind of message is a class that writes and reads its
// words. One instance serves for all messages of its kind: it is filled in, written, and reused.
//
// Word 0 is the kind. Word 1 is the sender's ticket, which the response carries back. A request gets exactly one
// response, and spends a credit until then, unless it may wait for long: see `ShardChannels`.
//
// Word 3 of a request is the sender's metadata version: a receiver that has not applied that version yet parks the
// message, so that a partition's handle means the same to both.

export interface Message {
  write(words: Int32Array, at: number): void
}

export interface Request extends Message {
  ticket: number
  /** The handle of the partition: see `Routes`. */
  handle: number
  metadataVersion: number
}

export const ticketOf = (words: Int32Array, at: number): number => words[at + 1]!

export const metadataVersionOf = (words: Int32Array, at: number): number => words[at + 3]!
