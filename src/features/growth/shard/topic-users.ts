// Finds the clients that write to a topic or fetch from it, by watching a shard's requests for a moment.
//
// Owner: the shard's loop. Nothing is recorded unless somebody watches.

import type { Clock } from '../../../base/lib/env.ts'
import { PRODUCER_BIT, topicBitOf } from '../../../base/model/connection-bits.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { TopicView } from '../../../cluster/metadata/topics.ts'
import { ProduceCall } from '../../../server/api/00-produce.ts'
import { FetchCall } from '../../../server/api/01-fetch.ts'
import type { Call } from '../../../server/api/call.ts'
import type { FetchSessions } from '../../../server/api/fetch-sessions.ts'
import type { ClientConnection, Clients } from '../../../server/shard/shard-options.ts'
import type { TopicUser } from '../model/growth.ts'
import { mayBeIdleProducer } from './hang-ups.ts'

/** A consumer whose fetch is not waiting at the start sends its next one within this time, unless it is stuck. */
const WATCH_MS = 1000
const USERS_MAX = 1000
const NAME_CHARACTERS_MAX = 200

export interface TopicUsersOptions {
  readonly clock: Clock
  readonly connections: Clients
  readonly sessions: FetchSessions
}

export async function topicUsersOf(topic: TopicView, options: TopicUsersOptions): Promise<TopicUser[]> {
  const { clock, connections, sessions } = options
  const users = new Map<string, TopicUser>()
  const watcher = ({ clientSoftware }: ClientConnection, call: Call) => {
    const isProducer = call instanceof ProduceCall && writes(call, topic)
    if (users.size >= USERS_MAX || !(isProducer || (call instanceof FetchCall && reads(call, topic, sessions)))) return
    const { clientId, clientHost } = call.caller!
    const software = clientSoftware.slice(0, NAME_CHARACTERS_MAX)
    const user = { clientId: clientId.slice(0, NAME_CHARACTERS_MAX), clientHost, software, isProducer }
    users.set(JSON.stringify(user), user)
  }

  for (const connection of connections.open()) for (const call of connection.calls()) watcher(connection, call)
  const endWatch = connections.watch(watcher)
  await clock.sleep(WATCH_MS)
  endWatch()

  const producerBits = PRODUCER_BIT | topicBitOf(topic.topicId)
  for (const connection of connections.open()) {
    const mayProduce = (connection.topicBits & producerBits) === producerBits || mayBeIdleProducer(connection)
    if (!mayProduce || users.size >= USERS_MAX) continue
    const software = connection.clientSoftware.slice(0, NAME_CHARACTERS_MAX)
    users.set(software, { clientId: '', clientHost: '', software, isProducer: true, isIdle: true })
  }
  return [...users.values()]
}

function writes({ request: { topicData } }: ProduceCall, topic: TopicView): boolean {
  for (let i = 0; i < topicData.count; i++)
    if (isTopic(topicData.at(i).name, topicData.at(i).topicId, topic)) return true
  return false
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
