// Advises a cluster that was formatted without eligible leader replicas (KIP-966) to enable them.

import { ELR_FEATURE } from '../../../base/model/ids.ts'
import { SOFTWARE } from '../../../base/model/protocol-values.ts'
import { apiVersionsApi } from '../../../base/wire/generated/18-api-versions.ts'
import type { Client } from '../../client.ts'

export const ELR_ADVICE = {
  why: 'a partition stays offline until its last leader is back, even if another replica has every record',
  command: `millrace feature set ${ELR_FEATURE}=1`,
}

/** Resolves to null if the node does not report the feature, because its version is older or it has no metadata yet. */
export async function isElrOn(node: Client): Promise<boolean | null> {
  const { supportedFeatures, finalizedFeatures } = await node.request(apiVersionsApi, SOFTWARE)
  if (finalizedFeatures.length === 0 || !supportedFeatures.some(({ name }) => name === ELR_FEATURE)) return null
  return finalizedFeatures.some(({ name, maxVersionLevel }) => name === ELR_FEATURE && maxVersionLevel > 0)
}
