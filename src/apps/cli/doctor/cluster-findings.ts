// Checks, at the controllers of a node's cluster, the features that protect records.

import type { Settings } from '../../../base/config/settings.ts'
import { ELR_ADVICE, isElrOn } from '../../../client/admin/health/elr-advice.ts'
import { AuthenticationError, ConnectionError } from '../../../client/connection.ts'
import { Connections, VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { type ClientSecurity, clientSecurityOf } from '../../../client/security.ts'
import { CLIENT } from '../remote.ts'
import type { Finding } from './findings.ts'

const name = 'eligible leader replicas'

/**
 * Controllers report their features in every version, and run while this node does not. A single node has no findings.
 */
export async function clusterFindings({
  cluster,
  security,
}: Pick<Settings, 'cluster' | 'security'>): Promise<Finding[]> {
  if (cluster === null) return []
  let asNode: ClientSecurity
  try {
    asNode = clientSecurityOf(security.toControllers)
  } catch (error) {
    return [{ name, found: 'cannot connect to the controllers', state: 'unknown', why: (error as Error).message }]
  }
  const connections = new Connections({ ...CLIENT, security: asNode })
  const calls = [...cluster.voters, ...cluster.bootstrap].map(async (address) => {
    const isOn = await connections.call(address, isElrOn, VIEW_TIMEOUT_MS)
    if (isOn === null) throw new ConnectionError('it has no metadata yet')
    return isOn
  })
  const isOn = await Promise.any(calls).catch(({ errors }: AggregateError) => errors as Error[])
  connections.close()
  if (Array.isArray(isOn)) {
    const rejection = isOn.find((error) => error instanceof AuthenticationError)
    if (rejection === undefined) return [{ name, found: 'no controller responds', state: 'unknown' }]
    return [
      { name, found: 'this node cannot authenticate to the controllers', state: 'unknown', why: rejection.message },
    ]
  }
  if (isOn) return [{ name, found: 'on', state: 'good' }]
  const why = `Without them ${ELR_ADVICE.why}. Enable them when all nodes run this version.`
  return [{ name, found: 'off', state: 'advice', why, mend: ELR_ADVICE.command }]
}
