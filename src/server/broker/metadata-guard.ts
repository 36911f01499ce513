// Stops a node whose metadata requires a feature or a protection that millrace lacks, before the node acts on that
// metadata.
//
// Owner: the control thread. A cluster node replays history while it catches up, and its local copy may be outdated. So
// its metadata is validated from the moment at which it is current. The only voter of a quorum validates the metadata
// on its disk, before it writes there.

import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { validateFeatureLevels } from '../../cluster/controller/feature-levels.ts'
import { type MetadataBatch, MetadataImage } from '../../cluster/metadata/image.ts'
import { type JudgedSettings, mayProtect, validateProtections } from '../../cluster/metadata/protections.ts'
import { isSecurityRecord } from '../../cluster/metadata/security.ts'
import type { RecoveredMetadata } from '../../cluster/raft/store/recovery.ts'

/** Throws if the metadata is unsupported. If `settings` is null, only the features are validated. */
export function requireSupported(image: MetadataImage, settings: JudgedSettings | null): void {
  const problem = validateFeatureLevels(image.features) ?? (settings && validateProtections(image, settings))
  if (problem !== null) throw new Error(problem)
}

export function needsValidation({ records }: MetadataBatch): boolean {
  return records.some(isValidated)
}

/** Builds an image with only what `requireSupported` and logins read. It has no partitions, so it is cheap. */
export function outlineOf({ snapshot, batches }: Pick<RecoveredMetadata, 'snapshot' | 'batches'>): MetadataImage {
  const parts = [snapshot?.outline ?? [], ...batches.map(({ batch }) => batch.records)]
  const records = parts.flatMap((part) =>
    part.filter((record) => isValidated(record) || isSecurityRecord(record) || FRAMING.has(record.type)),
  )
  const image = new MetadataImage()
  image.apply({ offset: 0, epoch: 0, records })
  return image
}

/** These records decide whether the validated records take effect. */
const FRAMING: ReadonlySet<AnyMetadataRecord['type']> = new Set([
  'TopicRecord',
  'RemoveTopicRecord',
  'BeginTransactionRecord',
  'AbortTransactionRecord',
])

function isValidated(record: AnyMetadataRecord): boolean {
  return record.type === 'FeatureLevelRecord' || mayProtect(record)
}
