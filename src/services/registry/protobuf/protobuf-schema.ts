// A Protobuf schema, from a .proto file or from a FileDescriptorProto in base64. Pure.
import type { Registry } from '@bufbuild/protobuf'
import type { Codecs, Decoder, Encoder } from '../codec/codecs.ts'
import type { Form } from '../codec/input.ts'
import { once, protobuf, wellKnown } from '../format/libraries.ts'
import { invalid, type Origin, orError, orInvalid, type Problem, type Schema, SchemaError } from '../format/schema.ts'
import { withinSteps } from '../format/steps.ts'
import { META_FILE } from './built-in.ts'
import { ProtobufRecords } from './codec/records.ts'
import { protobufProblems } from './compatibility.ts'
import { type Element, type Message, messagesOf, type Option, packageScope } from './descriptors.ts'
import { identityOf } from './identity.ts'
import { checkFile } from './link.ts'
import { altered, builtIn, LinkedFile } from './linked-file.ts'
import { optionsOf, setOptions } from './options.ts'
import { Parser } from './parse.ts'
import { leadingEntries, shiftsOf, withLast } from './positions.ts'
import { Printer } from './print.ts'

/** A schema has no file name of its own, and clients expect this one. */
const OWN_NAME = 'default'

export class ProtobufSchema implements Schema, Codecs {
  readonly #text: () => string
  readonly #linked: LinkedFile
  readonly #isFromDescriptor: boolean
  readonly #writtenOut: ReadonlySet<Message>
  /**
   * Sets the custom options in the descriptor, and returns all of an element. Those that no import defines stay as they
   * were written.
   */
  readonly #options: () => (element: Element) => Option[]
  readonly #records: () => ProtobufRecords

  constructor(given: string, imports: ReadonlyMap<string, ProtobufSchema>, origin: Origin) {
    const references = Array.from(imports, ([path, schema]) => [path, schema.#linked] as const)
    this.#isFromDescriptor = /^[A-Za-z\d+/]+=*$/.test(given.trim())
    const source = this.#isFromDescriptor ? textOf(given, references) : given
    const { file, options, impliedEntries } = new Parser(source)
    file.name = OWN_NAME
    // The standard options decide how the file is printed and loaded. The others may be defined in it.
    const custom = setOptions(options, packageScope(file))
    const leading = leadingEntries(file)
    this.#writtenOut = new Set(leading.filter((each) => !impliedEntries.has(each)))
    const printed = once(() => reprinted(source))
    // Confluent's registry prints fields before nested messages, whatever their order was, and serves their entries
    // last.
    const isForeign = origin === 'stored' && leading.length > this.#writtenOut.size && printed() !== source
    if (isForeign)
      for (const { message } of messagesOf(file)) message.nestedType = withLast(message.nestedType, impliedEntries)
    this.#text = isForeign ? () => source : printed
    // Kafka Connect's schemas use Confluent's options without importing them.
    const linked = new LinkedFile(file, [
      ...(/\(\s*\.?confluent\./.test(source) ? builtIn(META_FILE) : []),
      ...references,
    ])
    if (origin === 'new') {
      for (const { name, where } of linked.unknownTypes)
        invalid(`${where} has the unknown type ${name}: define it, or name its file in "references"`)
      checkFile(file)
      // No record could be read or written by a file that cannot be loaded.
      linked.registry()
    }
    this.#linked = linked
    this.#records = once(() => withinSteps(() => new ProtobufRecords(file, linked.registry(), impliedEntries)))
    this.#options = once(() => {
      const registry = custom.size === 0 ? undefined : optionsRegistryOf(linked)
      const unknown = withinSteps(() => setOptions(custom, packageScope(file), registry))
      return (element) => [...optionsOf(element, registry), ...(unknown.get(element)?.list ?? [])]
    })
  }

  get text(): string {
    return withinSteps(this.#text)
  }

  normalized(isAskedFor = false): string {
    const entries = this.#skipsEntries(isAskedFor) ? { movedLast: this.#writtenOut } : { writtenOut: this.#writtenOut }
    return new Printer(this.#linked.file, this.#options(), { ...entries, isSorted: true }).print()
  }

  identity(isNormalized: boolean): string {
    return identityOf(this.#linked, this.#options(), isNormalized)
  }

  shifts(asksToNormalize: boolean): string {
    return this.#skipsEntries(asksToNormalize) ? '' : shiftsOf(this.#linked.file, this.#writtenOut)
  }

  /** A client can load a descriptor only if it imports the files that it needs, and none that is not to be had. */
  serialized(): string {
    this.#options()
    const { file, imported, impliedPaths } = this.#linked
    const known = new Set(imported.values())
    const dependency = [...new Set([...file.dependency.filter((path) => known.has(path)), ...impliedPaths])]
    const moved = (indexes: readonly number[]) =>
      indexes.map((i) => dependency.indexOf(file.dependency[i]!)).filter((i) => i >= 0)
    const served = altered(file, {
      dependency,
      publicDependency: moved(file.publicDependency),
      weakDependency: moved(file.weakDependency),
    })
    return Buffer.from(protobuf().toBinary(wellKnown().FileDescriptorProtoSchema, served)).toString('base64')
  }

  problemsReading(writer: ProtobufSchema): Problem[] {
    return [...protobufProblems(this.#linked, writer.#linked)]
  }

  decoder(form: Form): Decoder {
    return this.#records().decoder(form)
  }

  encoder(message?: string): Encoder {
    return this.#records().encoder(message)
  }

  /**
   * Java's serializer counts no entry if it asks to normalize. The clients that send descriptors count them all the
   * same.
   */
  #skipsEntries(asksToNormalize: boolean): boolean {
    return asksToNormalize && !this.#isFromDescriptor
  }
}

/** The text is parsed anew, because linking replaces the names as they were written. */
function reprinted(source: string): string {
  const { file, options, impliedEntries } = new Parser(source)
  setOptions(options, packageScope(file))
  const writtenOut = new Set(leadingEntries(file).filter((each) => !impliedEntries.has(each)))
  return new Printer(file, (element) => options.get(element)?.list ?? [], { writtenOut }).print()
}

function textOf(base64: string, references: readonly (readonly [string, LinkedFile])[]): string {
  return orInvalid('it is neither a .proto file nor a valid descriptor in base64', () => {
    const file = protobuf().fromBinary(wellKnown().FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
    file.name = OWN_NAME
    const registry = optionsRegistryOf(new LinkedFile(file, [...builtIn(META_FILE), ...references]))
    return new Printer(file, (element) => optionsOf(element, registry), {
      writtenOut: new Set(leadingEntries(file)),
    }).print()
  })
}

/** Confluent's options have the tags of rules, so they are known also in a file that cannot be loaded. */
function optionsRegistryOf(linked: LinkedFile): Registry {
  const registry = orError(() => linked.registry())
  return registry instanceof SchemaError ? builtIn(META_FILE)[0]![1].registry() : registry
}
