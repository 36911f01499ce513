// Converts options between a .proto file and a descriptor, by way of Protobuf's text format. Pure.
import type { DescMessage, Registry } from '@bufbuild/protobuf'
import { protobuf, textFormat, wellKnown } from '../format/libraries.ts'
import { step } from '../format/steps.ts'
import type { Element, Option } from './descriptors.ts'
import { candidatesOf } from './link.ts'
import type { WrittenOptions } from './parse.ts'
import { Tokens } from './tokens.ts'

type ByElement = ReadonlyMap<Element, WrittenOptions>

const OPTION_STEPS = 50

/**
 * Sets options in the descriptor, and returns the rest: those that the registry does not define, or whose value does
 * not fit.
 */
export function setOptions(options: ByElement, packageScope: string, registry?: Registry): ByElement {
  const rest = new Map<Element, WrittenOptions>()
  for (const [element, { scope, list }] of options) {
    const left = list.filter((each) => !setOption(element, each, packageScope + scope, registry))
    if (left.length > 0) rest.set(element, { scope, list: left })
  }
  return rest
}

function setOption(element: Element, { name, value }: Option, scope: string, registry?: Registry): boolean {
  if (registry === undefined && name.includes('(')) return false
  step(OPTION_STEPS)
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

export function optionsOf(element: Element, registry?: Registry): Option[] {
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
