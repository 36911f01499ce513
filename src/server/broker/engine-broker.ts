// What the engine needs of the broker on its calling thread.

import type { Duplex } from 'node:stream'
import type { ApiError } from '../../cluster/controller/commands.ts'
import type { TopicDeletion } from '../api/api-feature.ts'
import type { ControlPlane } from './control/control-plane.ts'
import type { LoneBroker } from './running-node.ts'
import type { BrokerShards } from './threads/broker-shards.ts'

/** The parts of the broker that the engine needs. */
export interface EngineBroker extends LoneBroker {
  /** Resolves to why the topics must not be deleted, or to null: see `ApiFeature.beforeDeletion`. */
  beforeDeletion(deletion: TopicDeletion): Promise<ApiError | null>
  /** Submits a command to the controller. The metadata of every thread follows. */
  readonly submit: ControlPlane['submit']
  readonly losses: Pick<BrokerShards, 'damage' | 'acceptLosses'>
  /** Opens a connection that needs no listener and no login. */
  connect(): Duplex
}
