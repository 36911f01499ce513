// The client through which the engine has groups and transactions. Its connections are socket pairs, which need no
// port.
import type { Duplex } from 'node:stream'
import { realRandom } from '../../base/lib/real-env.ts'
import { ENGINE_LISTENER } from '../../base/model/caller.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import { Client, DEFAULT_OPTIONS } from '../../client/client.ts'
import { Connection } from '../../client/connection.ts'
import { describeMembers, removeMember } from '../../client/consumer/consumer-member.ts'
import { CoordinatorConnection } from '../../client/routing/coordinator-connection.ts'
import { onAbort } from '../../client/routing/retries.ts'
import type { Router } from '../../client/routing/router.ts'
import { RemoteLog, type RemoteSettings } from '../node-api/remote-log.ts'

const CLIENT_PREFIX = 'millrace-engine-'

export function localLog(
  connect: () => Duplex | Promise<Duplex>,
  settings: Omit<RemoteSettings, 'bootstrap' | 'dial' | 'clientId'>,
): RemoteLog {
  const clientId = CLIENT_PREFIX + randomUuid(realRandom.bytes)
  return new RemoteLog({
    ...settings,
    clientId,
    bootstrap: [ENGINE_LISTENER],
    beforeJoin: (router, groupId) => removeFormerMembers(router, groupId, clientId),
    async dial(address, { signal }) {
      const connection = new Connection(await connect(), clientId, DEFAULT_OPTIONS.timeoutMs)
      onAbort(signal!, () => connection.close())
      return Client.over(address, connection)
    },
  })
}

/** The members of an earlier run have died with it. The group need not wait for their sessions to end. */
async function removeFormerMembers(router: Router, groupId: string, ownId: string): Promise<void> {
  const connection = new CoordinatorConnection(groupId, router)
  await connection.request(async (coordinator) => {
    const { members } = await describeMembers(coordinator, groupId)
    for (const { clientId, memberId } of members)
      if (clientId.startsWith(CLIENT_PREFIX) && clientId !== ownId) await removeMember(coordinator, groupId, memberId)
  })
  connection.abandon()
}
