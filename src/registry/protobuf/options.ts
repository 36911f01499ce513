// Converts options between a .proto file and a descriptor, by way of Protobuf's text format. Pure.
import type { DescMessage, Registry } from '@bufbuild/protobuf'
import { protobuf, textFormat, wellKnown } from '../format/libraries.ts'
import type { Element, Option } from './descriptors.ts'
import { candidatesOf } from './link.ts'
import { Tokens } from './tokens.ts'

/** Sets the option in the descriptor. Returns false for one that no import defines, or whose value does not fit. */
export function setOption(element: Element, { name, value }: Option, scope: string, registry?: Registry): boolean {
  const extensionOf = (written: string) =>
    candidatesOf(written, scope)
      .map((each) => each.slice(1))
      .find((each) => registry?.getExtension(each))
  const path = name
    .match(/\(.*?\)|\w+/g)!
    .map((part) => (part[0] === '(' ? `[${extensionOf(part.slice(1, -1))}]` : part))
  const { create, mergeFromBinary, toBinary } = protobuf()
  const schema = optionsSchemaOf(element)
  try {
    const option = textFormat().fromText(schema, `${path.join('{')}: ${value}${'}'.repeat(path.length - 1)}`, {
      registry,
    })
    element.options = mergeFromBinary(schema, element.options ?? create(schema), toBinary(schema, option))
    return true
  } catch {
    return false
  }
}

export function optionsOf(element: Element, registry: Registry): Option[] {
  if (element.options === undefined) return []
  const tokens = new Tokens(textFormat().toText(optionsSchemaOf(element), element.options, { registry }))
  const options: Option[] = []
  while (tokens.next !== '') {
    const name = tokens.accept('[') ? `(${tokens.dottedName()})` : tokens.name()
    tokens.accept(']')
    tokens.accept(':')
    options.push({ name, value: tokens.constant() })
  }
  return options
}

function optionsSchemaOf({ $typeName }: Element): DescMessage {
  const { file_google_protobuf_descriptor: file, DescriptorProto_ExtensionRangeSchema: range } = wellKnown()
  const schema: DescMessage = file.messages.find(({ typeName }) => typeName === $typeName) ?? range
  return schema.field.options!.message!
}
