// The client through which the engine has groups and transactions. Its connections are socket pairs, which need no
// port.
import type { Duplex } from 'node:stream'
import { realRandom } from '../../base/lib/real-env.ts'
import { ENGINE_LISTENER } from '../../base/model/caller.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { LEAVING_EPOCH } from '../../base/model/protocol-values.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import { shareGroupHeartbeatApi } from '../../base/wire/generated/76-share-group-heartbeat.ts'
import { describeAt } from '../../client/admin/groups.ts'
import { leaveGroup } from '../../client/apis.ts'
import { Client, DEFAULT_OPTIONS, throwIfError } from '../../client/client.ts'
import { Connection } from '../../client/connection.ts'
import { CoordinatorConnection } from '../../client/routing/coordinator-connection.ts'
import { onAbort } from '../../client/routing/retries.ts'
import type { Router } from '../../client/routing/router.ts'
import { RemoteLog, type RemoteSettings } from '../node-api/remote-log.ts'

const CLIENT_PREFIX = 'millrace-engine-'
/** The client of a pino transport may outlive the engine, which another process can have. No UUID has a dot. */
const TRANSPORT_PREFIX = `${CLIENT_PREFIX}pino.`

/** Opens a connection to the engine. */
export type Connect = () => Duplex | Promise<Duplex>

export function newClientId(owner: 'engine' | 'transport'): string {
  return (owner === 'engine' ? CLIENT_PREFIX : TRANSPORT_PREFIX) + randomUuid(realRandom.bytes)
}

/** Returns whether a client of this id runs in the process of its engine, and so cannot outlive it. */
export function endsWithEngine(clientId: string): boolean {
  return clientId.startsWith(CLIENT_PREFIX) && !clientId.startsWith(TRANSPORT_PREFIX)
}

export function localLog(connect: Connect, settings: Omit<RemoteSettings, 'bootstrap' | 'dial'>): RemoteLog {
  const { clientId } = settings
  return new RemoteLog({
    ...settings,
    bootstrap: [ENGINE_LISTENER],
    beforeJoin: (router, groupId) => takeOverGroup(router, groupId, clientId),
    dial: (_, { signal }) => dialEngine(connect, clientId, signal!),
  })
}

/** The connection closes when the signal aborts. An engine is one node, so the client reaches every coordinator. */
export async function dialEngine(connect: Connect, clientId: string, signal: AbortSignal): Promise<Client> {
  const connection = new Connection(await connect(), clientId, DEFAULT_OPTIONS.timeoutMs)
  onAbort(signal, () => connection.close())
  return Client.over(ENGINE_LISTENER, connection)
}

/** Only one local client at a time is in a group. So any other has died, as a transport that has forwarded may. */
async function takeOverGroup(router: Router, groupId: string, ownId: string): Promise<void> {
  const connection = new CoordinatorConnection(groupId, router)
  const isDead = (clientId: string) => clientId.startsWith(CLIENT_PREFIX) && clientId !== ownId
  await connection.request((coordinator) => removeMembers(coordinator, [groupId], isDead))
  connection.abandon()
}

/** Removes the members of dead clients from groups of any kind, so that nobody waits for their sessions to end. */
export async function removeMembers(
  coordinator: Client,
  groupIds: string[],
  isDead: (clientId: string) => boolean,
): Promise<void> {
  for (const { group: groupId, errorCode, members, isShareGroup } of await describeAt(coordinator, groupIds)) {
    throwUnlessGone(errorCode)
    for (const { memberId, clientId } of members) {
      if (!isDead(clientId)) continue
      throwUnlessGone(await (isShareGroup ? removeWorker : removeConsumer)(coordinator, groupId, memberId))
    }
  }
}

/** LeaveGroup serves both protocols of consumers. */
async function removeConsumer(coordinator: Client, groupId: string, memberId: string): Promise<number> {
  const members = [{ memberId, groupInstanceId: null, reason: 'its process has ended' }]
  const response = await coordinator.request(leaveGroup, { groupId, memberId, members })
  return response.members[0]?.errorCode ?? response.errorCode
}

async function removeWorker(coordinator: Client, groupId: string, memberId: string): Promise<number> {
  const request = { groupId, memberId, memberEpoch: LEAVING_EPOCH, rackId: null, subscribedTopicNames: null }
  return (await coordinator.request(shareGroupHeartbeatApi, request)).errorCode
}

function throwUnlessGone(errorCode: number): void {
  if (errorCode !== ErrorCode.GroupIdNotFound && errorCode !== ErrorCode.UnknownMemberId) throwIfError(errorCode)
}
