// Adds partitions for `topic alter` and `apply`.
import { addPartitions } from '../../../client/admin/topics.ts'
import type { Client } from '../../../client/client.ts'
import { COMMAND_FEATURES } from '../features.ts'

interface AdditionOptions {
  readonly dryRun?: boolean
  readonly force?: boolean
}

/** The broker's own refusal comes before those of the features, because `--force` would not get past it. */
export async function addPartitionsUnlessHarmful(
  client: Client,
  name: string,
  count: number,
  options: AdditionOptions,
) {
  const { dryRun = false, force = false } = options
  if (force) return addPartitions(client, name, count, dryRun)
  const validated = await addPartitions(client, name, count, true)
  if (validated.errors.length > 0) return validated
  const objections = await Promise.all(COMMAND_FEATURES.map((each) => each.objectToNewPartitions?.(client, name) ?? []))
  if (objections.flat().length > 0) return { value: null, errors: objections.flat() }
  return dryRun ? validated : addPartitions(client, name, count, false)
}
