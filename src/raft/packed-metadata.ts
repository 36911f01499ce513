// Metadata on its way from the control thread to the shards: as bytes, like in the log. To copy its records to each shard as objects
// would take the control thread several times as long, for each of them.
import type { MetadataBatch } from '../metadata/image.ts'
import { MetadataDecoder, MetadataEncoder } from './store/record-codec.ts'

/** Plain data, fit for postMessage. */
export interface PackedMetadata extends Pick<MetadataBatch, 'offset' | 'epoch' | 'isPart'> {
  /** A batch of the log, whose checksum may be missing; null if there is no record. */
  readonly records: Uint8Array | null
}

/** Only this process reads it. */
const encoder = new MetadataEncoder(() => 0)
const decoder = new MetadataDecoder()

export function packMetadata({ records, bytes, ...batch }: MetadataBatch): PackedMetadata {
  if (records.length === 0) return { ...batch, records: null }
  // A message copies all of a view's buffer, so the bytes get a buffer of their own.
  if (bytes !== undefined) return { ...batch, records: new Uint8Array(bytes) }
  encoder.begin(0, batch.epoch)
  for (const record of records) encoder.add(record, 0)
  // The encoder's memory is used again, and larger.
  return { ...batch, records: encoder.finish().slice() }
}

export function unpackMetadata({ records, ...batch }: PackedMetadata): MetadataBatch {
  if (records === null) return { ...batch, records: [] }
  const view = new DataView(records.buffer, records.byteOffset, records.byteLength)
  return { ...batch, records: decoder.decode(records, view, 0).records }
}
