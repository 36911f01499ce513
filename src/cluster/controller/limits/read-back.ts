// Turns a command's records into those that every node will read from the log, before anything is committed. Pure.
//
// A committed record that a node cannot read stops that node at every start. So the controller encodes each record and
// decodes it as a follower does, and goes on with what it has decoded. Its own image is then that of all other nodes.
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { COMMAND_BYTES_MAX, COMMAND_RECORDS_MAX } from '../../raft/proposals.ts'
import { MetadataDecoder, MetadataEncoder } from '../../raft/store/record-codec.ts'
import { UnstorableError } from './unstorable-error.ts'

/** The bytes never leave this module, so they need no checksum. */
const encoder = new MetadataEncoder(() => 0)
const decoder = new MetadataDecoder()
/** The records are read back in batches of this size, which bounds the encoder's buffer. */
const PIECE_BYTES = 256 << 10

/**
 * Records that are too many or too long for one batch come back as a metadata transaction (KIP-868). So they become
 * visible together in either case. Throws an UnstorableError if one cannot be written or read.
 */
export function readBack(records: readonly AnyMetadataRecord[]): readonly AnyMetadataRecord[] {
  const read: AnyMetadataRecord[] = []
  let byteCount = 0
  try {
    while (read.length < records.length) {
      const piece = encodePiece(records, read.length)
      byteCount += piece.length
      for (const record of decodePiece(piece)) read.push(record)
    }
  } catch (cause) {
    throw new UnstorableError(cause as Error)
  }
  if (read.length <= COMMAND_RECORDS_MAX && byteCount <= COMMAND_BYTES_MAX) return read
  return [{ type: 'BeginTransactionRecord', name: null }, ...read, { type: 'EndTransactionRecord' }]
}

function encodePiece(records: readonly AnyMetadataRecord[], from: number): Uint8Array {
  encoder.begin(0, 0)
  for (let i = from; i < records.length && encoder.bytes < PIECE_BYTES; i++) encoder.add(records[i]!, 0)
  return encoder.finish()
}

function decodePiece(bytes: Uint8Array): readonly AnyMetadataRecord[] {
  const { records, setAside } = decoder.decode(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0)
  if (setAside !== undefined) throw new Error('one of its strings is too long')
  return records
}
