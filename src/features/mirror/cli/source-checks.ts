// Checks the source of a mirror, on the command's main thread. The source is known only by a name in the settings of
// each broker, so it can be missing on one of them, or its address can lead to the wrong cluster.
//
// `start` and `reverse` run both checks. `promote` and `resume --discard` check only the source's cluster id.

import { InputError } from '../../../apps/cli/terminal.ts'
import { describeBrokers } from '../../../client/routing/brokers.ts'
import type { MirrorView } from '../admin/mirrors.ts'
import { isReadOnly } from '../model/mirror.ts'
import type { MirrorOperation } from './operation.ts'
import { refusal } from './refusal.ts'

/**
 * Throws unless every unfenced broker has the source in its settings. The leader of a mirror partition fetches from the
 * source itself, and any broker may become that leader.
 *
 * A fenced broker is skipped, so that one broker that is down does not block the command. If it lacks the source, it
 * reports that once it leads a mirror partition.
 */
export async function requireSourceOnAllBrokers(operation: MirrorOperation, view: MirrorView): Promise<void> {
  const { source } = operation
  const { brokers: registeredBrokers } = await operation.withCluster(({ client }) => describeBrokers(client))
  const fencedIds = new Set(registeredBrokers.filter(({ isFenced }) => isFenced).map(({ brokerId }) => brokerId))

  const reasons: string[] = []
  for (const [brokerId, response] of view.brokers) {
    if (fencedIds.has(brokerId)) continue

    if ('unknown' in response) {
      // The broker has not responded, and `unknown` says why.
      reasons.push(`broker ${brokerId}: ${response.unknown}`)
    } else if (!response.sources.includes(source)) {
      reasons.push(
        `broker ${brokerId} has no millrace.mirror.source.${source}.bootstrap.servers: add it, and run \`millrace mirror reload ${source}\``,
      )
    }
  }
  if (reasons.length > 0) throw refusal(reasons)
}

/**
 * `sourceClusterId` is the id of the cluster that responds at the source's address now. Throws if that is this cluster
 * itself, or another cluster than the one from which the mirror's topics were copied.
 */
export function requireExpectedSource(view: MirrorView, source: string, sourceClusterId: string): void {
  if (sourceClusterId === view.clusterId) {
    throw new InputError(`${source} is this cluster, or has the same cluster id ${view.clusterId}`)
  }

  // A fenced topic gets the id of its new source only in the next phase of `mirror reverse`.
  const mirrorTopics = view.topics.filter(
    ({ state }) => state.source === source && isReadOnly(state) && state.phase !== 'fenced',
  )
  const mismatch = mirrorTopics.find(({ state }) => state.sourceClusterId !== sourceClusterId)
  if (mismatch !== undefined) {
    throw new InputError(
      `${source} is the cluster ${sourceClusterId} now, but ${mismatch.name} mirrors ${mismatch.state.sourceClusterId}`,
    )
  }
}
