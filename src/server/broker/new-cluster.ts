// Finds out whether a cluster exists yet, for `millrace format --standalone-if-new`. An empty disk may be the first one
// or a replacement, and only the other controllers know which.
//
// Invariant: silence is no proof. The cluster is new only if every other bootstrap server says that it has never seen
// an election.

import { formatAddress } from '../../base/config/listeners.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { Clock } from '../../base/lib/env.ts'
import { ProcessHold } from '../../base/lib/process-hold.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { createLog } from '../../base/observe/log.ts'
import { describeQuorum } from '../../client/apis.ts'
import { Client, throwIfError } from '../../client/client.ts'
import type { Address } from '../../client/connection.ts'
import type { ClientSecurity } from '../../client/security.ts'
import { DESCRIBE_METADATA_QUORUM } from './control/rival-quorums.ts'
import { Certificates } from './security/certificates.ts'
import { controllerSecurity } from './security/node-security.ts'

const REQUEST_TIMEOUT_MS = 3000
const RETRY_MS = 500

/**
 * `self` is this node's controller endpoint. Rejects if the answer is still unknown after
 * initial.broker.registration.timeout.ms.
 */
export async function isClusterNew(settings: Settings, self: Address, clock: Clock): Promise<boolean> {
  const others = (settings.cluster?.bootstrap ?? []).filter((each) => formatAddress(each) !== formatAddress(self))
  const log = createLog({ level: settings['millrace.log.level'], thread: 'main' })
  const certificates = new Certificates(settings, clock, log)
  const security = controllerSecurity(settings, certificates)
  certificates.close()
  const deadlineMs = clock.nowMs() + settings['initial.broker.registration.timeout.ms']
  const hold = new ProcessHold()
  hold.take()
  try {
    for (let logged = ''; ; await clock.sleep(RETRY_MS)) {
      const results = await Promise.allSettled(others.map((server) => epochAt(server, security)))
      if (results.some((result) => result.status === 'fulfilled' && result.value > 0)) return false
      const failures = results.flatMap((result, i) =>
        result.status === 'rejected' ? [`${formatAddress(others[i]!)}: ${result.reason.message}`] : [],
      )
      if (failures.length === 0) return true
      const message = `the cluster may exist already, on a controller that does not respond: ${failures.join('; ')}`
      if (clock.nowMs() >= deadlineMs) throw new Error(message)
      if (message !== logged) log.warn(message)
      logged = message
    }
  } finally {
    hold.release()
  }
}

async function epochAt(server: Address, security: ClientSecurity): Promise<number> {
  const client = await Client.connect(server, { timeoutMs: REQUEST_TIMEOUT_MS, security })
  try {
    const { errorCode, errorMessage, topics } = await client.request(describeQuorum, DESCRIBE_METADATA_QUORUM)
    throwIfError(errorCode, errorMessage)
    const quorum = topics[0]?.partitions[0]
    if (quorum === undefined) throw new Error('it describes no quorum')
    if (quorum.errorCode !== ErrorCode.NotLeaderOrFollower) throwIfError(quorum.errorCode, quorum.errorMessage)
    return quorum.leaderEpoch
  } finally {
    client.close()
  }
}
