// Connections to other brokers, as a shard uses them: requests out, answers in. net/peer-connections.ts opens them.
//
// All calls, in both directions, come within the shard's tick.
import type { Reader } from '../../wire/reader.ts'
import type { Writer } from '../../wire/writer.ts'

/** Is told what happens to a link. */
export interface LinkUser {
  /** Reads the answers. */
  readonly reader: Reader
  /** The connection is there, and has said which versions the other broker speaks. */
  onReady(): void
  /**
   * The answer to the oldest request that had none: `reader` stands at its body. It lies in the shard's own arena, in `block`, which is
   * held until this returns. What throws a DecodeError ends the connection.
   */
  onAnswer(reader: Reader, block: number): void
  /** The connection has ended. Requests without an answer get none. It is opened anew, and `onReady` says when it is there. */
  onLost(): void
}

/** Versions of an API, as its generated codec names them. */
export interface SpokenApi {
  readonly key: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** A connection to one broker, which is opened anew whenever it ends. */
export interface BrokerLink {
  readonly isReady: boolean
  /** The highest version that both sides speak; -1 if there is none. While `isReady`. */
  versionOf(api: SpokenApi): number
  /** Sends a request with this tick. False if there is no room for it now: then try again in a later tick. While `isReady`. */
  send(apiKey: number, apiVersion: number, writeBody: (writer: Writer) => void): boolean
  /** Ends it for good. Its user hears nothing more. */
  close(): void
}

export interface BrokerLinks {
  /** `host`: a name or an address. */
  open(host: string, port: number, user: LinkUser): BrokerLink
}
