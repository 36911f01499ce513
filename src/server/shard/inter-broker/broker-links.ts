// The interface through which a shard uses connections to other brokers. net/ implements it.
//
// All calls, in both directions, happen within the shard's tick.
import type { Reader } from '../../../base/wire/reader.ts'
import type { Writer } from '../../../base/wire/writer.ts'

/** Receives the events of a link. */
export interface LinkUser {
  /** The reader that responses are decoded with. */
  readonly reader: Reader
  /** The connection is established, and the other broker's API versions are known. */
  onReady(): void
  /**
   * Receives the response to the oldest request in flight, with `reader` at its body. The bytes are in `block` of the
   * shard's arena, which is held until this returns. A DecodeError closes the connection.
   */
  onResponse(reader: Reader, block: number): void
  /**
   * The connection has closed, and its requests in flight get no response. The link reconnects, and `onReady` follows.
   */
  onLost(): void
  /** A connection has closed, or could not be opened. */
  onFailed(why: string): void
}

export interface ApiVersionRange {
  readonly key: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** A connection to one broker, which reconnects whenever it is lost. */
export interface BrokerLink {
  readonly isReady: boolean
  /** Returns the highest version that both sides support, or -1. Requires `isReady`. */
  versionOf(api: ApiVersionRange): number
  /**
   * Sends a request in this tick. Returns false if there is no room, and the caller retries in a later tick. Requires
   * `isReady`.
   */
  send(apiKey: number, apiVersion: number, writeBody: (writer: Writer) => void): boolean
  /**
   * Sends a request that only makes the other broker end the wait of the fetch in flight. The user does not get its
   * response. Returns false as `send` does.
   */
  interrupt(): boolean
  /** Closes the link permanently. Its user gets no more events. */
  close(): void
}

export interface BrokerLinks {
  /** `host` is a host name or an IP address. */
  open(host: string, port: number, user: LinkUser): BrokerLink
}
