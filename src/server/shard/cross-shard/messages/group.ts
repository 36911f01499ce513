// A request for a group or transaction coordinator on another shard, and its response. Each lends its bytes from the
// sender's arena. A JoinGroup may wait for minutes, so these requests spend no credit.

import { COORDINATOR_CANCEL, COORDINATOR_REQUEST, COORDINATOR_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

/** The bytes hold the caller, followed by the request in the client's version. */
export class CoordinatorMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  offset = 0
  length = 0
  apiKey = 0
  apiVersion = 0

  write(words: Int32Array, at: number): void {
    words[at] = COORDINATOR_REQUEST
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = this.offset
    words[at + 5] = this.length
    words[at + 6] = this.apiKey
    words[at + 7] = this.apiVersion
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.offset = words[at + 4]!
    this.length = words[at + 5]!
    this.apiKey = words[at + 6]!
    this.apiVersion = words[at + 7]!
    return this
  }
}

/** `offset` is -1 if there is no response body. */
export class CoordinatorResponseMessage implements Message {
  ticket = 0
  error = 0
  offset = 0
  length = 0

  write(words: Int32Array, at: number): void {
    words[at] = COORDINATOR_RESPONSE
    words[at + 1] = this.ticket
    words[at + 2] = this.error
    words[at + 3] = this.offset
    words[at + 4] = this.length
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.error = words[at + 2]!
    this.offset = words[at + 3]!
    this.length = words[at + 4]!
    return this
  }
}

/** The client of a request has disconnected. It has no effect if the response is already sent. */
export class CoordinatorCancel implements Message {
  ticket = 0
  metadataVersion = 0

  write(words: Int32Array, at: number): void {
    words[at] = COORDINATOR_CANCEL
    words[at + 1] = this.ticket
    words[at + 2] = 0
    words[at + 3] = this.metadataVersion
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.metadataVersion = words[at + 3]!
    return this
  }
}
