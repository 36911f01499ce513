// Ends a node whose metadata asks for a feature or a protection that millrace does not have, before the node acts on that metadata.
//
// Owner: the control thread. A node of a cluster replays history while it catches up, and its own copy may be outdated. So it is judged
// from the moment at which its metadata is current. The only voter of a quorum is judged by its disk, before it writes there.
import { featuresRefusal } from '../controller/features.ts'
import { type MetadataBatch, MetadataImage } from '../metadata/image.ts'
import { type JudgedSettings, mayProtect, protectionsRefusal } from '../metadata/protections.ts'
import type { RecoveredMetadata } from '../raft/store/recovery.ts'
import type { AnyMetadataRecord } from '../wire/metadata-record.ts'

/** `settings`: null judges the features alone. */
export function requireServed(image: MetadataImage, settings: JudgedSettings | null): void {
  const refusal = featuresRefusal(image.features) ?? (settings && protectionsRefusal(image, settings))
  if (refusal !== null) throw new Error(refusal)
}

export function needsJudging({ records }: MetadataBatch): boolean {
  return records.some(isJudged)
}

/** Builds an image with only what `requireServed` reads. It has no partitions, so it is cheap. */
export function outlineOf({ snapshot, batches }: Pick<RecoveredMetadata, 'snapshot' | 'batches'>): MetadataImage {
  const parts = [snapshot?.outline ?? [], ...batches.map(({ batch }) => batch.records)]
  const records = parts.flatMap((part) => part.filter((record) => isJudged(record) || FRAMING.has(record.type)))
  const image = new MetadataImage()
  image.apply({ offset: 0, epoch: 0, records })
  return image
}

/** These records decide whether the judged ones count. */
const FRAMING: ReadonlySet<AnyMetadataRecord['type']> = new Set([
  'TopicRecord',
  'RemoveTopicRecord',
  'BeginTransactionRecord',
  'AbortTransactionRecord',
])

function isJudged(record: AnyMetadataRecord): boolean {
  return record.type === 'FeatureLevelRecord' || mayProtect(record)
}
