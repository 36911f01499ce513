// Compiles a Protobuf message to a reader of its binary, which reads up to the input's end. Pure.
//
// As in codec/objects.ts, each message gets a function of its own. It keeps each field in a variable until the end,
// because fields come in any order and the last one counts. The members of a oneof share a variable.
import type { DescMessage } from '@bufbuild/protobuf'
import { CONTAINER_ROOM, type Form, Input, type Read, roomOf } from '../../codec/input.ts'
import { ByType, compiled, numbered } from '../../codec/objects.ts'
import { setOwn } from '../../codec/plain.ts'
import { invalid } from '../../format/schema.ts'
import { type Element, type Field, type Messages, tagOf, Wire } from './fields.ts'
import { enumReader, scalarReader } from './scalars.ts'
import { wellKnownReader } from './well-known.ts'
import { addPiece, narrow, type Pieces, readPieces, readTag, skipField } from './wire.ts'

/** Reads one occurrence of a list or a map. */
type Add = (input: Input, collection: never, tag: number) => void

const ZEROS = Buffer.alloc(8)

export class MessageReaders {
  readonly #messages: Messages
  readonly #form: Form
  readonly #readers = new ByType((type: DescMessage) => {
    const readerOf = (each: DescMessage) => this.of(each)
    return wellKnownReader(type, this.#compile(type), this.#messages.registry, readerOf)
  })

  constructor(messages: Messages, form: Form) {
    this.#messages = messages
    this.#form = form
  }

  of(type: DescMessage): Read {
    return this.#readers.of(type)
  }

  #compile(type: DescMessage): Read {
    const fields = this.#messages.fieldsOf(type)
    const oneofs = new Map(type.oneofs.map(({ name }, i) => [name, i]))
    const code = fields.map((field, i) => codeOf(field, i, oneofs.get(field.oneof ?? '')))
    const variables = new Set(['tag', 'read', ...code.flatMap(({ variables }) => variables)])
    const roomOfField = ({ name, shape }: Field) =>
      roomOf(name, this.#form) + (shape === 'list' || shape === 'map' ? CONTAINER_ROOM : 0)
    // V8 gives the objects of a constructor room for all the properties that it may set.
    const source = `function Message(input) {
      input.enter(${fields.reduce((sum, field) => sum + roomOfField(field), CONTAINER_ROOM)})
      let ${[...variables].join()}
      while (input.at < input.end) {
        tag = readTag(input)
        switch (tag >>> 3) { ${code.map(({ onTag }, i) => `case ${fields[i]!.number}: ${onTag} break`).join('\n')} }
        skipField(input, tag)
      }
      ${code.map(({ atEnd }) => atEnd).join('\n')}
      input.depth--
    }
    Message.prototype = Object.prototype
    return (input) => new Message(input)`
    const readers = fields.map((field) => this.#fieldReader(field))
    const zeros = fields.map(({ shape, element }) => (shape === 'implicit' ? this.#zeroOf(element) : undefined))
    const lacks = (name: string) => invalid(`${type.typeName} lacks its required field ${name}`)
    const helpers = { readTag, skipField, addPiece, readPieces, setOwn, lacks }
    return compiled(source, { ...helpers, ...numbered('read', readers), ...numbered('zero', zeros) })
  }

  #fieldReader({ shape, element, key }: Field): Read | Add {
    const read = this.#elementReader(element)
    if (shape === 'list') return listReader(element, read, roomOf('', this.#form))
    return key === null ? read : this.#mapReader(key, element, read)
  }

  #elementReader(element: Element): Read {
    if (element.kind === 'scalar') return scalarReader(element.name, element.checksUtf8, this.#form)
    return element.kind === 'enum' ? enumReader(element.type, this.#form) : this.of(element.type)
  }

  /** Zeros are the binary of each scalar's default. A closed enum's is its first value, which may have any number. */
  #zeroOf(element: Element): unknown {
    if (element.kind === 'message') return undefined
    if (element.kind === 'enum' && !element.type.open) return element.type.values[0]?.name
    return this.#elementReader(element)(new Input(ZEROS))
  }

  #mapReader(keyElement: Element, element: Element, read: Read): Add {
    const readKey = this.#elementReader(keyElement)
    const keyTag = tagOf(1, keyElement.wire)
    const valueTag = tagOf(2, element.wire)
    const zeroKey = this.#zeroOf(keyElement)
    const zero = this.#zeroOf(element)
    const isMessage = element.kind === 'message'
    const room = roomOf(typeof zero === 'string' ? zero : '', this.#form)
    return (input, map: Record<string, unknown>) => {
      const end = narrow(input)
      let key = zeroKey
      let value = zero
      while (input.at < input.end) {
        const tag = readTag(input)
        if (tag === keyTag) key = readKey(input)
        else if (tag !== valueTag) skipField(input, tag)
        else value = isMessage ? addPiece(input, tag, value as Pieces | undefined) : read(input)
      }
      input.end = end
      input.occupy(room)
      if (isMessage) value = readPieces(input, (value as Pieces | undefined) ?? [0, 0], read)
      if (value !== undefined) setOwn(map, `${key}`, value)
    }
  }
}

/** A list of numbers is read whether it is packed or not. */
function listReader({ kind, wire }: Element, read: Read, itemRoom: number): Add {
  if (wire === Wire.StartGroup)
    return (input, items: unknown[], tag) => items.push(readPieces(input, addPiece(input, tag, undefined), read))
  if (kind === 'message') {
    return (input, items: unknown[]) => {
      const end = narrow(input)
      items.push(read(input))
      input.end = end
    }
  }
  const addItem = (input: Input, items: unknown[]) => {
    const item = read(input)
    input.occupy(itemRoom)
    if (item !== undefined) items.push(item)
  }
  return (input, items: unknown[], tag) => {
    if ((tag & 7) === wire) return addItem(input, items)
    const end = narrow(input)
    while (input.at < input.end) addItem(input, items)
    input.end = end
  }
}

interface FieldCode {
  readonly variables: readonly string[]
  /** It continues the loop if the tag is the field's. */
  readonly onTag: string
  readonly atEnd: string
}

function codeOf({ name, number, element, shape, isExtension }: Field, i: number, oneof: number | undefined): FieldCode {
  const literal = JSON.stringify(name)
  const set = (value: string) =>
    name === '__proto__' ? `setOwn(this, ${literal}, ${value});` : `this[${literal}] = ${value};`
  const tag = tagOf(number, shape === 'map' ? Wire.Sized : element.wire)
  const value = oneof === undefined ? `value${i}` : `member${oneof}`
  if (shape === 'list' || shape === 'map') {
    const empty = shape === 'list' ? '[]' : '{}'
    const packedTag = element.kind === 'message' ? tag : tagOf(number, Wire.Sized)
    return {
      variables: [value],
      onTag: `if (tag === ${tag} || tag === ${packedTag}) { read${i}(input, ${value} ??= ${empty}, tag); continue }`,
      atEnd: isExtension ? `if (${value} !== undefined) ${set(value)}` : set(`${value} ?? ${empty}`),
    }
  }

  const isMessage = element.kind === 'message'
  const isSet = oneof === undefined ? `${value} !== undefined` : `case${oneof} === ${i}`
  const read = isMessage ? `addPiece(input, tag, ${isSet} ? ${value} : undefined)` : `read${i}(input)`
  const keep = `${value} = read; ${oneof === undefined ? '' : `case${oneof} = ${i}`}`
  const result = set(isMessage ? `readPieces(input, ${value}, read${i})` : value)
  const otherwise = shape === 'required' ? `else lacks(${literal});` : ''
  return {
    variables: oneof === undefined ? [value] : [value, `case${oneof}`],
    onTag: `if (tag === ${tag}) { read = ${read}; if (read !== undefined) { ${keep} } continue }`,
    atEnd: shape === 'implicit' ? set(`${isSet} ? ${value} : zero${i}`) : `if (${isSet}) ${result} ${otherwise}`,
  }
}
