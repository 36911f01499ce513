// Finds the bounds of fields and of messages in Protobuf's binary. Pure.
import type { Input, Read } from '../../codec/input.ts'
import { invalid } from '../../format/schema.ts'
import { Wire } from './fields.ts'
import { readLength } from './scalars.ts'

/**
 * The start and the end of each occurrence of a field with a single message. Several are read as one, so a message is
 * read only when all of them are known.
 */
export type Pieces = number[]

export function readTag(input: Input): number {
  const tag = input.varint()
  return typeof tag === 'number' && tag >= 8 && tag <= 0xffff_ffff ? tag : invalid('a field has no valid number')
}

/** Passes a field that the schema lacks, or has with another encoding. */
export function skipField(input: Input, tag: number): void {
  input.skippedCount++
  passField(input, tag)
}

/** The input is behind the field's tag. */
export function addPiece(input: Input, tag: number, pieces: Pieces | undefined): Pieces {
  const isGroup = (tag & 7) === Wire.StartGroup
  const start = isGroup ? input.at : input.pass(readLength(input))
  const end = isGroup ? passGroup(input, tag) : input.at
  if (pieces === undefined) return [start, end]
  pieces.push(start, end)
  return pieces
}

export function readPieces(input: Input, pieces: Pieces, read: Read): unknown {
  if (pieces.length === 2) return readPart(input, input.bytes, pieces[0]!, pieces[1]!, read)
  let length = 0
  for (let i = 0; i < pieces.length; i += 2) length += pieces[i + 1]! - pieces[i]!
  const joined = Buffer.allocUnsafe(length)
  for (let i = 0, at = 0; i < pieces.length; i += 2) at += input.bytes.copy(joined, at, pieces[i], pieces[i + 1])
  return readPart(input, joined, 0, length, read)
}

/** Lets `read` see only these bytes, and then returns the input to where it was. */
export function readPart(input: Input, part: Buffer, start: number, partEnd: number, read: Read): unknown {
  const { bytes, at, end } = input
  input.bytes = part
  input.at = start
  input.end = partEnd
  const value = read(input)
  input.bytes = bytes
  input.at = at
  input.end = end
  return value
}

/** Reads a length, and ends the input there. Returns its former end, which the caller puts back. */
export function narrow(input: Input): number {
  const { end } = input
  const start = input.pass(readLength(input))
  input.end = input.at
  input.at = start
  return end
}

function passField(input: Input, tag: number): void {
  const wire = tag & 7
  if (wire === Wire.Varint) input.varint32()
  else if (wire === Wire.Fixed64) input.pass(8)
  else if (wire === Wire.Sized) input.pass(readLength(input))
  else if (wire === Wire.Fixed32) input.pass(4)
  else if (wire === Wire.StartGroup) passGroup(input, tag)
  else invalid(`the field ${tag >>> 3} has no valid encoding`)
}

/** Returns where the tag begins that ends the group. */
function passGroup(input: Input, startTag: number): number {
  input.enter(0)
  for (;;) {
    const { at } = input
    const tag = readTag(input)
    if (tag === startTag - Wire.StartGroup + Wire.EndGroup) {
      input.depth--
      return at
    }
    passField(input, tag)
  }
}
