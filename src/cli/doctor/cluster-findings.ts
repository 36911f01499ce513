// Checks, at the controllers of a node's cluster, the features that protect records.
import { Connections, VIEW_TIMEOUT_MS } from '../../client/admin/connections.ts'
import { ELR_ADVICE, isElrOn } from '../../client/admin/health/elr-advice.ts'
import { ConnectionError } from '../../client/connection.ts'
import type { Settings } from '../../config/settings.ts'
import { CLIENT } from '../remote.ts'
import type { Finding } from './findings.ts'

const name = 'eligible leader replicas'

/** Controllers report their features in every version, and run while this node does not. A single node has no findings. */
export async function clusterFindings({ cluster }: Pick<Settings, 'cluster'>): Promise<Finding[]> {
  if (cluster === null) return []
  const connections = new Connections(CLIENT)
  const calls = [...cluster.voters, ...cluster.bootstrap].map(async (address) => {
    const isOn = await connections.call(address, isElrOn, VIEW_TIMEOUT_MS)
    if (isOn === null) throw new ConnectionError('it has no metadata yet')
    return isOn
  })
  const isOn = await Promise.any(calls).catch(() => null)
  connections.close()
  if (isOn === null) return [{ name, found: 'no controller responds', state: 'unknown' }]
  if (isOn) return [{ name, found: 'on', state: 'good' }]
  const why = `Without them ${ELR_ADVICE.why}. Enable them when all nodes run this version.`
  return [{ name, found: 'off', state: 'advice', why, mend: ELR_ADVICE.command }]
}
