// What a broker needs of the engine on its calling thread.
import type { Uuid } from '../../base/model/uuid.ts'
import type { ImageCopy, MetadataBatch } from '../../cluster/metadata/image.ts'
import type { Placement } from '../../storage/shard-storage/placement.ts'
import type { RoutesStart } from '../../storage/shard-storage/routes.ts'

/** The engine, which uses the shards from the calling thread through rings. */
export interface CallingThread {
  readonly arenaBytes: number
  /** Whether the broker binds the listeners of its settings. */
  readonly hasListeners: boolean
  /** Receives the image that the shards start with, and fills a table of routes as they do. Returns its placement. */
  begin(copy: ImageCopy, start: RoutesStart, shardsMax: number, directoryIds: readonly Uuid[]): Placement
  /** Receives each later batch of metadata, when the shards do. */
  onMetadata(batch: MetadataBatch): void
}
