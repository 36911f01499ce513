// Chooses the controller id that clients are given. In KRaft any broker forwards to the controller, so it is this
// broker, or another one while this one is fenced. Pure.
import { NO_BROKER } from '../../base/model/ids.ts'
import type { ShardContext } from './define-api.ts'

export function controllerForClients({ image, nodeId, caller }: ShardContext): number {
  const { brokers } = image
  const isShown = (id: number) => brokers.isAlive(id) && brokers.endPoint(id, caller.listenerName) !== undefined
  if (isShown(nodeId)) return nodeId
  for (const { id } of brokers.all()) if (isShown(id)) return id
  return NO_BROKER
}
