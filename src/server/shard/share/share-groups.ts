// Assembles a shard's parts for share groups. The first request, call or coordinator of a share group builds them.

import type { Coordination } from '../coordination.ts'
import type { Reading } from '../fetch/reading.ts'
import type { LocalLogs } from '../local-logs.ts'
import type { MovingPartitions } from '../moving-partitions.ts'
import type { ShardCore } from '../shard-core.ts'
import type { ShardOptions } from '../shard-options.ts'
import { DeadLetters } from './dead-letters.ts'
import { OvertakenQueues } from './overtaken-queues.ts'
import type { BarrierOf } from './share-barrier.ts'
import { ShareStates } from './share-state.ts'
import { Shares } from './shares.ts'

/** A connection to another broker's share coordinators stays open this long for the next write. */
const IDLE_MS_MAX = 60_000

export type ShareGroups = Readonly<ReturnType<typeof assembleShareGroups>>

export function assembleShareGroups(
  core: ShardCore,
  { storage: { files, indexes }, tier }: LocalLogs,
  { aborted, reads, ownerCalls }: Reading,
  { requests, producer, shareCoordinators }: Coordination,
  {
    authorizer,
    quotas,
    createDeadLetterTopic,
    ensureSecret,
    createInternalTopic = async () => undefined,
  }: ShardOptions,
  barrierOf: BarrierOf,
  moving: Pick<MovingPartitions, 'whenMoved'>,
) {
  const toCoordinators = core.newBrokerRequests({ idleMsMax: IDLE_MS_MAX })
  const shareStates = new ShareStates({
    ...core,
    brokerRequests: toCoordinators,
    coordinators: (topic, apiVersion) => requests.internalCalls(topic, apiVersion),
    createInternalTopic,
  })
  const shares = new Shares({
    ...core,
    files,
    indexes,
    aborted,
    shareStates,
    barrierOf,
    tier,
    whenMoved: () => moving.whenMoved(),
    callOwner: ownerCalls.call,
    errorOf: (failure, log, offset) => reads.errorOf(failure, log, offset),
    deadLetters: new DeadLetters({ ...core, producer, authorizer, quotas, createDeadLetterTopic, ensureSecret }),
  })
  const overtaken = new OvertakenQueues({ ...core, shareCoordinators, notices: shares.notices })
  return { shares, shareStates, toCoordinators, parts: [shares.partitions, shares.shards, overtaken, shareStates] }
}
