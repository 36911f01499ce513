// Finds the clients that write to a topic or fetch from it, by watching a shard's requests for a moment.
//
// Owner: the shard's loop. Nothing is recorded unless somebody watches.

import type { Clock } from '../../../base/lib/env.ts'
import { IDEMPOTENT_PRODUCE, PLAIN_PRODUCE } from '../../../base/model/connection-use.ts'
import { RELAY_EPOCH } from '../../../base/model/producer-ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseTimestamp,
  batchIdempotentEpoch,
  batchMaxTimestamp,
  NO_TIMESTAMP,
} from '../../../base/wire/record-batch.ts'
import type { TopicView } from '../../../cluster/metadata/topics.ts'
import { ProduceCall } from '../../../server/api/00-produce.ts'
import { FetchCall } from '../../../server/api/01-fetch.ts'
import type { Call } from '../../../server/api/call.ts'
import type { FetchSessions } from '../../../server/api/fetch-sessions.ts'
import type { ClientConnection, Clients } from '../../../server/shard/shard-options.ts'
import type { TopicUser } from '../model/growth.ts'

/** A consumer whose fetch is not waiting at the start sends its next one within this time, unless it is stuck. */
const WATCH_MS = 1000
/** A producer that keeps up sends its newest record within a few round trips. */
const BACKLOG_MS = 500
/** A producer with fewer requests in the watch is waiting for records, and not for the broker. */
const BACKLOG_REQUESTS_MIN = 10
const USERS_MAX = 1000
const NAME_CHARACTERS_MAX = 200

export interface TopicUsersOptions {
  readonly clock: Clock
  /** It has the records of the requests. */
  readonly arena: { readonly view: DataView }
  readonly connections: Clients
  readonly sessions: FetchSessions
}

export async function topicUsersOf(topic: TopicView, options: TopicUsersOptions): Promise<TopicUser[]> {
  const { clock, arena, connections, sessions } = options
  const users = new Map<string, TopicUser>()
  /** The number of late requests in a row, by connection. */
  const lateCounts = new Map<ClientConnection, number>()
  const add = (user: TopicUser) => users.size < USERS_MAX && users.set(JSON.stringify(user), user)

  const watcher = (connection: ClientConnection, call: Call) => {
    const batchOffset = call instanceof ProduceCall ? firstBatchOf(call, topic) : -1
    if (batchOffset < 0 && !(call instanceof FetchCall && reads(call, topic, sessions))) return
    const { clientId, clientHost } = call.caller!
    const user = {
      clientId: shortened(clientId),
      clientHost,
      software: shortened(connection.clientSoftware),
      isProducer: batchOffset >= 0,
    }
    const epoch = batchOffset < 0 ? 0 : batchIdempotentEpoch(arena.view, batchOffset)
    if (epoch === RELAY_EPOCH) return
    if (epoch >= 0) return void add(user)
    // Sarama sets only the first of the two.
    const timestamp = Math.max(batchBaseTimestamp(arena.view, batchOffset), batchMaxTimestamp(arena.view, batchOffset))
    const isLate = timestamp !== NO_TIMESTAMP && timestamp < clock.wallMs() - BACKLOG_MS
    lateCounts.set(connection, isLate ? (lateCounts.get(connection) ?? 0) + 1 : 0)
    add({ ...user, isPlain: true, ...(lateCounts.get(connection)! >= BACKLOG_REQUESTS_MIN && { hasBacklog: true }) })
  }

  // The records of a Produce that has started may be gone.
  for (const connection of connections.open())
    for (const call of connection.calls()) if (call instanceof FetchCall) watcher(connection, call)
  const endWatch = connections.watch(watcher)
  await clock.sleep(WATCH_MS)
  endWatch()

  for (const { use, clientSoftware } of connections.open()) {
    if ((use.kinds & (IDEMPOTENT_PRODUCE | PLAIN_PRODUCE)) === 0 || !use.hasTopic(topic.topicId)) continue
    const isPlain = (use.kinds & IDEMPOTENT_PRODUCE) === 0
    const software = shortened(clientSoftware)
    add({ clientId: '', clientHost: '', software, isProducer: true, isIdle: true, ...(isPlain && { isPlain }) })
  }
  return [...users.values()]
}

function shortened(name: string): string {
  return name.slice(0, NAME_CHARACTERS_MAX)
}

/** Returns the place of the request's first batch for the topic, or -1. */
function firstBatchOf({ request: { topicData } }: ProduceCall, topic: TopicView): number {
  for (let i = 0; i < topicData.count; i++) {
    const { name, topicId, partitionData } = topicData.at(i)
    if (!isTopic(name, topicId, topic) || partitionData.count === 0) continue
    if (partitionData.at(0).recordsLength >= BATCH_HEADER_BYTES) return partitionData.at(0).recordsOffset
  }
  return -1
}

/** Followers do not count. */
function reads({ request }: FetchCall, topic: TopicView, sessions: FetchSessions): boolean {
  const { replicaId, replicaState, sessionId, topics } = request
  if (Math.max(replicaId, replicaState.replicaId) >= 0) return false
  for (let i = 0; i < topics.count; i++) if (isTopic(topics.at(i).topic, topics.at(i).topicId, topic)) return true
  return sessions.hasTopic(sessionId, topic.name, topic.topicId)
}

function isTopic(name: string, topicId: Uuid, topic: TopicView): boolean {
  return name === topic.name || topicId === topic.topicId
}
