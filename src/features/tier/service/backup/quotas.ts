// Reads and restores client quotas. read-state.ts and restore-state.ts call it, on the thread that owns their
// connections.
//
// A restore sets only the quotas that the cluster lacks. One that has another value there keeps it, with a warning,
// because an operator has chosen that value for the new cluster.

import { chunksOf } from '../../../../base/lib/chunks.ts'
import { entityKey, formatEntity } from '../../../../base/model/quota.ts'
import { alterClientQuotas, describeClientQuotas } from '../../../../client/apis.ts'
import { type Client, throwIfError } from '../../../../client/client.ts'
import type { Report } from '../../../../services/transfer/report.ts'
import { NAMES_PER_REQUEST_MAX, type RestoreContext } from '../../../../services/transfer/session.ts'
import type { ClusterState, SavedQuota } from './state.ts'

/** One operation of AlterClientQuotas. */
interface QuotaOperation {
  readonly key: string
  readonly value: number
  readonly remove: boolean
}

export async function readQuotas(client: Client): Promise<readonly SavedQuota[]> {
  // A filter that has no components and is not strict matches every entity.
  const response = await client.request(describeClientQuotas, { components: [], strict: false })
  throwIfError(response.errorCode, response.errorMessage)
  return response.entries ?? []
}

export async function restoreQuotas({ quotas }: ClusterState, context: RestoreContext): Promise<void> {
  const { client, report, isDryRun } = context
  const presentQuotas = await readQuotas(client)
  const presentByEntity = new Map(presentQuotas.map(({ entity, values }) => [entityKey(entity), values]))

  const alterations = quotas.flatMap((quota) => {
    const presentValues = presentByEntity.get(entityKey(quota.entity)) ?? []
    const operations = operationsToRestore(quota, presentValues, report)
    return operations.length === 0 ? [] : [{ entity: [...quota.entity], ops: operations }]
  })
  if (alterations.length === 0) return

  for (const entries of chunksOf(alterations, NAMES_PER_REQUEST_MAX)) {
    const response = await client.request(alterClientQuotas, { entries, validateOnly: isDryRun })
    for (const { errorCode, errorMessage } of response.entries) throwIfError(errorCode, errorMessage)
  }

  const restoredCount = alterations.reduce((sum, { ops }) => sum + ops.length, 0)
  report.done.push(`restored quotas: ${restoredCount}`)
}

/** Returns an operation for each saved value that the entity lacks, and warns of each one that differs. */
function operationsToRestore(saved: SavedQuota, presentValues: SavedQuota['values'], report: Report): QuotaOperation[] {
  const operations: QuotaOperation[] = []
  for (const { key, value } of saved.values) {
    const present = presentValues.find((candidate) => candidate.key === key)
    if (present === undefined) {
      operations.push({ key, value, remove: false })
    } else if (present.value !== value) {
      report.warnings.push(`${key} of ${formatEntity(saved.entity)} is not restored: it has another value here`)
    }
  }
  return operations
}
