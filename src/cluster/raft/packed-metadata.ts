// Packs metadata for the shards as bytes, as in the log. Posting the records as objects would cost the control thread
// several times as much, for each shard.
import type { MetadataBatch } from '../metadata/image.ts'
import { MetadataDecoder, MetadataEncoder } from './store/record-codec.ts'

/** This is plain data, fit for postMessage. */
export interface PackedMetadata extends Omit<MetadataBatch, 'records' | 'repeats' | 'bytes'> {
  readonly recordCount: number
  /** A batch of the log, whose checksum may be missing; null if there is no record. */
  readonly records: Uint8Array | null
}

/** Only this process reads the bytes, so they need no checksum. */
const encoder = new MetadataEncoder(() => 0)
const decoder = new MetadataDecoder()

export function packMetadata({ records, bytes, ...batch }: MetadataBatch): PackedMetadata {
  const recordCount = records.length
  if (recordCount === 0) return { ...batch, recordCount, records: null }
  // A message copies all of a view's buffer, so the bytes get a buffer of their own.
  if (bytes !== undefined) return { ...batch, recordCount, records: new Uint8Array(bytes) }
  encoder.begin(0, batch.epoch)
  for (const record of records) encoder.add(record, 0)
  // The encoder's buffer is reused, and is larger than the batch.
  return { ...batch, recordCount, records: encoder.finish().slice() }
}

export function unpackMetadata({ records, recordCount: _, ...batch }: PackedMetadata): MetadataBatch {
  if (records === null) return { ...batch, records: [] }
  const view = new DataView(records.buffer, records.byteOffset, records.byteLength)
  return { ...batch, records: decoder.decode(records, view, 0).records }
}
