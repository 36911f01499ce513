// Asks a broker what the user may do. A command asks before a request that it can do without, because the broker would
// log that request as a denial.
import { chunksOf } from '../../base/lib/chunks.ts'
import type { Operation, ResourceType } from '../../base/model/acl.ts'
import { DESCRIBE_RIGHTS, RIGHTS_PER_CALL_MAX } from '../../base/model/private-calls.ts'
import type { Client } from '../client.ts'
import { callBroker } from './private-calls.ts'

/**
 * Resolves to the names on which the user lacks the operation. A broker of Apache Kafka names none, so the
 * request itself may still be denied.
 */
export async function deniedAmong(
  broker: Client,
  operation: Operation,
  resourceType: ResourceType,
  all: readonly string[],
): Promise<Set<string>> {
  const denied = new Set<string>()
  for (const names of chunksOf(all, RIGHTS_PER_CALL_MAX)) {
    const indexes = await callBroker(broker, DESCRIBE_RIGHTS, { operation, resourceType, names })
    if (indexes == null) break
    for (const i of indexes) denied.add(names[i]!)
  }
  return denied
}
