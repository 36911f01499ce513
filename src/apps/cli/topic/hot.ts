// `millrace topic hot`: prints the partitions and the keys that take most of a topic's recent records.
import type { Cluster } from '../../../client/admin/cluster.ts'
import { hotSpotsOf } from '../../../client/admin/hot-keys.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'

export async function showHotSpots(cluster: Cluster, topic: string, minutes: number): Promise<Result> {
  const { findings, ...spots } = await hotSpotsOf(cluster, topic, minutes, Date.now())
  const head = `${topic}: ${spots.uncounted > 0 ? 'at least ' : ''}${spots.records} records in the last ${minutes} min, and the keys of ${spots.sampled} were sampled`
  return { json: spots, text: [head, ...findings, ...spots.problems].map(shownText).join('\n'), errors: [] }
}
