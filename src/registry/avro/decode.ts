// Decodes Avro's binary as JSON text, which encode.ts takes back. Pure.
//
// A few bytes can claim billions of items that take no room, so the limit is on the output, which every item adds to.
import { DECODED_CHARACTERS_MAX, DEPTH_MAX, invalid } from '../format/schema.ts'
import { Input } from '../format/varint.ts'
import { logicalBytesOf, logicalNumberOf } from './logical.ts'
import { nameOf, type Type } from './types.ts'

const PIECES_MAX = 1 << 21

export function decodeAvro(root: Type, payload: Buffer, showsLogical: boolean): string {
  const input = new Input(payload)
  const pieces: string[] = []
  let length = 0

  function write(text: string): void {
    length += text.length
    if (pieces.push(text) > PIECES_MAX || length > DECODED_CHARACTERS_MAX) invalid('its JSON is too long')
  }

  function read(type: Type, depth: number): void {
    if (depth > DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
    if (type.kind === 'union') readUnion(type.branches, depth)
    else if ('items' in type) readBlocks(type.items, type.kind === 'map', depth + 1)
    else if (type.kind === 'record') {
      write('{')
      for (const [i, field] of type.fields.entries()) {
        write(`${i === 0 ? '' : ','}${JSON.stringify(field.name)}:`)
        read(field.type, depth + 1)
      }
      write('}')
    } else write(scalar(type, input, showsLogical))
  }

  /** An optional value is plain. Among several types, the value is wrapped in the name of its own. */
  function readUnion(branches: readonly Type[], depth: number): void {
    const branch = branches[input.count()] ?? invalid('a union has no such branch')
    const isWrapped = branch.kind !== 'null' && branches.some((other) => other !== branch && other.kind !== 'null')
    if (isWrapped) write(`{${JSON.stringify(nameOf(branch))}:`)
    read(branch, depth)
    if (isWrapped) write('}')
  }

  function readBlocks(items: Type, hasKeys: boolean, depth: number): void {
    write(hasKeys ? '{' : '[')
    for (let count = input.count(), total = 0; count !== 0; count = input.count()) {
      // A negative count is followed by the block's size in bytes.
      if (count < 0) input.long()
      for (let i = 0; i < Math.abs(count); i++) {
        if (total++ > 0) write(',')
        if (hasKeys) write(`${JSON.stringify(input.take(input.count()).toString())}:`)
        read(items, depth)
      }
    }
    write(hasKeys ? '}' : ']')
  }

  read(root, 0)
  if (input.left > 0) invalid(`${input.left} bytes follow the record`)
  return pieces.join('')
}

function scalar(type: Type, input: Input, showsLogical: boolean): string {
  switch (type.kind) {
    case 'null':
      return 'null'
    case 'boolean':
      return `${input.take(1)[0] !== 0}`
    case 'int':
    case 'long': {
      const value = input.long()
      const shown = showsLogical && logicalNumberOf(type)?.show(value)
      return shown ? JSON.stringify(shown) : `${value}`
    }
    case 'float': {
      const exact = input.take(4).readFloatLE()
      const short = Number(exact.toPrecision(7))
      return numberText(Math.fround(short) === exact ? short : exact)
    }
    case 'double':
      return numberText(input.take(8).readDoubleLE())
    case 'enum':
      return JSON.stringify(type.symbols[input.count()] ?? invalid(`${type.name} has no such symbol`))
    default: {
      const bytes = input.take(type.kind === 'fixed' ? type.size : input.count())
      if (bytes.length > DECODED_CHARACTERS_MAX) invalid('its JSON is too long')
      const logical = logicalBytesOf(type)
      const shown = showsLogical || logical?.isOnlyForm ? logical?.show(bytes) : null
      return JSON.stringify(shown ?? bytes.toString(type.kind === 'string' ? 'utf8' : 'latin1'))
    }
  }
}

function numberText(value: number): string {
  return Number.isFinite(value) ? `${value}` : `"${value}"`
}
