// Surveys a folder of the store, which has the objects of one tiered topic. A survey compares the manifest of one
// partition with the objects that really exist. It changes nothing, and results in findings and a plan for a repair
// (features/tier/service/repair/survey.ts). verify.ts, repair.ts and restore-folder.ts call this file on the command's
// main thread.
//
// A finding has one of three kinds. A repair can mend `damage`, it can only give up the records of a `loss`, and a
// `note` merely informs.

import { realClock } from '../../../base/lib/real-env.ts'
import { loadNative } from '../../../base/native/load.ts'
import { readHeartbeats, silenceMsOf } from '../service/cluster/heartbeats.ts'
import type { Folder } from '../service/folders.ts'
import type { Finding, Survey } from '../service/repair/survey.ts'
import type { Store } from '../service/stores/store.ts'
import { summarizeFolder } from './folder-summary.ts'
import type { OpenedStore } from './opened-store.ts'

/**
 * Before the command downloads more than this from one folder, it says so and mentions `--quick`. Otherwise it would
 * seem to hang. The size was chosen, not measured: a smaller one would print the notice where nobody has to wait.
 */
const UNANNOUNCED_BYTES_MAX = 2 ** 30

/** `--json` prints these. */
export interface PartitionFinding extends Finding {
  readonly partition: number
}

/**
 * Resolves to one survey for each partition, in the order of the partitions.
 *
 * While a leader uploads to the folder, an unfinished object is no damage. The heartbeats in the store tell whether
 * that may be so. A caller that has seen the folder's cluster stay silent passes `isAbandoned`, because the last
 * heartbeat of that cluster can still look recent.
 */
export async function surveyFolder(
  folder: Folder,
  { store, folders, options }: OpenedStore,
  isAbandoned = false,
): Promise<Survey[]> {
  const { bytes } = summarizeFolder(folder)
  if (!options.quick && bytes > UNANNOUNCED_BYTES_MAX) {
    options.notify(`reading ${bytes} bytes of ${folder.topic.name}; --quick only checks that they exist`)
  }

  const isInUse = !isAbandoned && (await hasRecentHeartbeat(store, folder))
  const depth = options.quick ? 'quick' : 'full'
  return folders.survey(folder, { depth, isInUse, crc32c: loadNative().crc32c })
}

/** A heartbeat counts if it names the folder's topic, and a broker that runs need not have rewritten it yet. */
async function hasRecentHeartbeat(store: Store, { owner }: Folder): Promise<boolean> {
  const heartbeats = await readHeartbeats(store)
  return heartbeats.some((heartbeat) => {
    if (!heartbeat.topicIds.includes(owner)) return false
    const ageMs = realClock.wallMs() - heartbeat.atMs
    return ageMs < silenceMsOf(heartbeat)
  })
}

export function findingsOf(surveys: readonly Survey[]): PartitionFinding[] {
  return surveys.flatMap(({ findings }, partition) => findings.map((finding) => ({ partition, ...finding })))
}

export function findingLine({ topic }: Folder, { partition, message }: PartitionFinding): string {
  return `${topic.name}-${partition}: ${message}`
}
