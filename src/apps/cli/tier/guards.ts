// Keeps a wrong argument from taking folders away from a cluster that runs.
import { randomUUID } from 'node:crypto'
import { describeLogDirsApi } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { throwIfError } from '../../../client/client.ts'
import { findBeating, readHeartbeats } from '../../../services/tier/cluster/heartbeats.ts'
import type { Folder } from '../../../services/tier/folders.ts'
import { probeKey } from '../../../services/tier/stores/probe.ts'
import type { OpenedStore } from './opened-store.ts'

/**
 * URLs cannot tell: one path may be two directories on two hosts. So each broker must find an object that was just
 * written.
 */
export async function requireSameStore({ store, url }: OpenedStore, cluster: Cluster): Promise<void> {
  const probe = randomUUID()
  await store.put(probeKey(probe), Buffer.from(probe))
  try {
    for (const id of cluster.brokerIds) {
      const { errorCode, seesProbe } = await cluster.call(id, (broker) =>
        broker.request(describeLogDirsApi, { topics: [], onlyLoad: false, probe }),
      )
      throwIfError(errorCode)
      if (seesProbe === undefined)
        throw new Error(`broker ${id} cannot take a restore: it is of an earlier release, or Apache Kafka`)
      if (!seesProbe)
        throw new Error(
          `broker ${id} does not use ${url}, or cannot reach it: give this command the broker's own millrace.tier.url`,
        )
    }
  } finally {
    await store.remove(probeKey(probe))
  }
}

export async function requireUnused(
  folders: readonly Folder[],
  { store, options, report }: OpenedStore,
  advice: string,
): Promise<void> {
  const owned = new Map(folders.filter(({ deletedAtMs }) => deletedAtMs === null).map((each) => [each.owner, each]))
  const heartbeats = (await readHeartbeats(store)).filter(({ topicIds }) => topicIds.some((id) => owned.has(id)))
  if (owned.size > 0 && heartbeats.length === 0)
    report.warnings.push('the store has no heartbeat of the old cluster, so it is unknown whether that still runs')
  const beating = await findBeating(store, heartbeats, (ms) =>
    options.say(`waiting ${Math.ceil(ms / 1000)} s to see that the old cluster no longer uses the store`),
  )
  const used = beating?.topicIds.map((id) => owned.get(id)).find((folder) => folder !== undefined)
  if (beating !== null)
    throw new Error(`${used?.name ?? 'the store'} is in use by a cluster that runs (${beating.name}). ${advice}`)
}
