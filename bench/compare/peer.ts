// The contracts between the driver and the peers.
import type { NodeSettings } from '../../test/kit/settings.ts'
import type { Server } from './server.ts'

export type Shape = { connections: number; inflight: number }

export interface StartOptions {
  /** A server that finds data here starts on it. */
  directory: string
  /** A key of the peer's `settings`. */
  settings: string
  nodes?: number | undefined
  isSmall?: boolean
  hasConsumers?: boolean | undefined
  /** Only millrace takes these further settings. */
  overrides?: NodeSettings
}

/** A module of bench/peers. */
export interface Peer {
  name: string
  title: string
  settings: Record<string, unknown>
  /** For each node. A warm-up ends sooner if the pace is flat. */
  warmUpSecondsMax: number
  /** It drops records, so nothing can be read back. */
  forgets?: boolean
  /** It gets a new process for each sample, also in a row that keeps its servers. */
  startsForEachSample?: boolean
  /** The guarantee of both sides, if it is not the row's. */
  guarantee?: string
  /** The topic configs that make it fsync before it acknowledges. */
  syncedTopic?: NodeSettings
  /** Installs the peer into the cache if it is missing, and returns its version. */
  install(): string
  start(options: StartOptions): Promise<Server>
}

export interface Side {
  peer: Peer
  settings: string
  /** It is missing if the row starts a server for each sample. */
  server?: Server
  /** The settings that the last server reported. */
  shown?: NodeSettings
}
