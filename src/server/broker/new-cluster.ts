// Asks the controllers whether a cluster exists yet, and for its id, on behalf of `millrace format`. An empty disk may
// be the first one or a replacement, and only the controllers know which.
//
// Invariant: silence is no proof. A node founds a quorum only if every other controller says that it has never seen an
// election, and it invents an id only if every other controller says that it has none.

import { formatAddress } from '../../base/config/listeners.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { Env } from '../../base/lib/env.ts'
import { ProcessHold } from '../../base/lib/process-hold.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import { createLog } from '../../base/observe/log.ts'
import { describeCluster, describeQuorum } from '../../client/apis.ts'
import { Client, RefusedError, throwIfError } from '../../client/client.ts'
import type { Address } from '../../client/connection.ts'
import type { ClientSecurity } from '../../client/security.ts'
import { DESCRIBE_CONTROLLERS, DESCRIBE_METADATA_QUORUM } from './control/rival-quorums.ts'
import { listenUnformatted, UNFORMATTED } from './control/unformatted-port.ts'
import { Certificates } from './security/certificates.ts'
import { controllerSecurity } from './security/node-security.ts'

const REQUEST_TIMEOUT_MS = 3000
const RETRY_MS = 500

export interface Question {
  /** The other controllers. */
  readonly others: readonly Address[]
  /** Without it, the controllers are asked for theirs. */
  readonly clusterId: string | undefined
  /** At most one node of a cluster may invent its id. */
  readonly isFounder: boolean
  /** The node must also know whether the quorum has ever had a leader. */
  readonly asksIfNew: boolean
}

export interface FoundCluster {
  readonly clusterId: string
  /** Every other controller has responded, and none has seen an election. */
  readonly isNew: boolean
}

interface Answer {
  readonly clusterId: string | undefined
  readonly epoch: number
}

/** Rejects if the answer is still unknown after initial.broker.registration.timeout.ms. */
export async function findCluster(settings: Settings, question: Question, env: Env): Promise<FoundCluster> {
  const { clock } = env
  const { others, isFounder, asksIfNew } = question
  const log = createLog({ level: settings['millrace.log.level'], thread: 'main' })
  const certificates = new Certificates(settings, clock, log)
  const security = controllerSecurity(settings, certificates)
  certificates.close()
  const deadlineMs = clock.nowMs() + settings['initial.broker.registration.timeout.ms']
  const isAsked = !isFounder && settings['process.roles'].includes('controller')
  const stopListening = isAsked ? await listenUnformatted(settings, certificates.current) : undefined
  const hold = new ProcessHold()
  hold.take()
  try {
    for (let logged = ''; ; await clock.sleep(RETRY_MS)) {
      const results = await Promise.allSettled(others.map((server) => answerAt(server, question.clusterId, security)))
      const answers = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
      const clusterId = question.clusterId ?? commonId(answers)
      const hadLeader = answers.some(({ epoch }) => epoch > 0)
      const isNew = !hadLeader && answers.length === others.length
      if (clusterId !== undefined && (!asksIfNew || hadLeader || isNew)) return { clusterId, isNew }
      if (isFounder && isNew) return { clusterId: randomUuid(env.random.bytes), isNew }

      const failures = results.flatMap((result, i) =>
        result.status === 'rejected' ? [`${formatAddress(others[i]!)}: ${result.reason.message}`] : [],
      )
      const message = isFounder
        ? `the cluster may exist already, on a controller that does not respond: ${failures.join('; ')}`
        : ["no controller has told the cluster's id: start them all, or give --cluster-id", ...failures].join('; ')
      if (clock.nowMs() >= deadlineMs) throw new Error(message)
      if (message !== logged) log.warn(message)
      logged = message
    }
  } finally {
    await stopListening?.()
    hold.release()
  }
}

function commonId(answers: readonly Answer[]): string | undefined {
  const ids = [...new Set(answers.flatMap(({ clusterId }) => clusterId ?? []))]
  if (ids.length > 1) throw new Error(`the controllers belong to several clusters: ${ids.join(', ')}`)
  return ids[0]
}

/** A node that knows the id does not ask for it, since that takes another right. */
async function answerAt(server: Address, knownId: string | undefined, security: ClientSecurity): Promise<Answer> {
  const client = await Client.connect(server, { timeoutMs: REQUEST_TIMEOUT_MS, security }).catch((error) => {
    if (error instanceof RefusedError && error.code === UNFORMATTED) return null
    throw error
  })
  if (client === null) return { clusterId: undefined, epoch: 0 }
  try {
    return { clusterId: knownId ?? (await idOf(client)), epoch: await epochOf(client) }
  } finally {
    client.close()
  }
}

async function idOf(client: Client): Promise<string> {
  const { errorCode, errorMessage, clusterId } = await client.request(describeCluster, DESCRIBE_CONTROLLERS)
  throwIfError(errorCode, errorMessage)
  return clusterId
}

async function epochOf(client: Client): Promise<number> {
  const { errorCode, errorMessage, topics } = await client.request(describeQuorum, DESCRIBE_METADATA_QUORUM)
  throwIfError(errorCode, errorMessage)
  const quorum = topics[0]?.partitions[0]
  if (quorum === undefined) throw new Error('it describes no quorum')
  if (quorum.errorCode !== ErrorCode.NotLeaderOrFollower) throwIfError(quorum.errorCode, quorum.errorMessage)
  return quorum.leaderEpoch
}
