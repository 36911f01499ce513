// What the engine needs of the broker on its calling thread.
import type { Duplex } from 'node:stream'
import type { SharedMemory } from '../shard/shared-memory.ts'
import type { ControlPlane } from './control/control-plane.ts'
import type { RunningNode } from './running-node.ts'
import type { BrokerShards } from './threads/broker-shards.ts'

/** The parts of the broker that the engine needs. */
export interface EngineBroker extends RunningNode {
  readonly shared: SharedMemory
  /** Submits a command to the controller. The metadata of every thread follows. */
  readonly submit: ControlPlane['submit']
  readonly losses: Pick<BrokerShards, 'damage' | 'acceptLosses'>
  /** Opens a connection that needs no listener and no login. */
  connect(): Duplex
}
