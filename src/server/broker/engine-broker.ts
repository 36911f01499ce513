// What a broker and the engine on its calling thread need of each other.
import type { Duplex } from 'node:stream'
import type { ImageCopy, MetadataBatch } from '../../cluster/metadata/image.ts'
import type { SharedMemory } from '../shard/shared-memory.ts'
import type { ControlPlane } from './control/control-plane.ts'
import type { RunningNode } from './running-node.ts'
import type { BrokerShards } from './threads/broker-shards.ts'

/** The engine, which uses the shards from the calling thread through rings. */
export interface CallingThread {
  readonly arenaBytes: number
  /** Whether the broker binds the listeners of its settings. */
  readonly hasListeners: boolean
  /** Receives the metadata image that the shards start with. */
  onImage(copy: ImageCopy): void
  /** Receives each later batch of metadata, when the shards do. */
  onMetadata(batch: MetadataBatch): void
}

/** The parts of the broker that the engine needs. */
export interface EngineBroker extends RunningNode {
  readonly shared: SharedMemory
  /** Submits a command to the controller. The metadata of every thread follows. */
  readonly submit: ControlPlane['submit']
  readonly losses: Pick<BrokerShards, 'damage' | 'acceptLosses'>
  /** Opens a connection that needs no listener and no login. */
  connect(): Duplex
}
