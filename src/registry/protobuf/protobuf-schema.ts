// A Protobuf schema, from a .proto file or from a FileDescriptorProto in base64. Pure.
import type { DescFile, Registry } from '@bufbuild/protobuf'
import { protobuf, wellKnown } from '../format/libraries.ts'
import { invalid, orInvalid, type Problem, type Schema } from '../format/schema.ts'
import { BUILT_IN, META_FILE } from './built-in.ts'
import { type Linked, protobufProblems } from './compatibility.ts'
import { type Element, type File, type Option, packageScope } from './descriptors.ts'
import { checkFile, link, type Types } from './link.ts'
import { optionsOf, setOption } from './options.ts'
import { Parser } from './parse.ts'
import { Printer } from './print.ts'
import { decodeProtobuf, encodeProtobuf } from './records.ts'

/** A schema has no file name of its own, and clients expect this one. */
const OWN_NAME = 'default'

type Imports = ReadonlyMap<string, ProtobufSchema>

const builtIns = new Map<string, ProtobufSchema>()

export class ProtobufSchema implements Schema, Linked {
  readonly text: string
  readonly file: File
  readonly types: Types
  /** The files that this one imports, directly or not. Each comes after its own imports. */
  readonly imported: readonly File[]
  readonly #registry: Registry
  /** Options that no import defines stay in the text, and are missing from the descriptor. */
  readonly #unknownOptions = new Map<Element, Option[]>()

  constructor(given: string, imports: Imports, isStrict: boolean) {
    const { file, options } = new Parser(/^[A-Za-z\d+/]+=*$/.test(given.trim()) ? textOf(given, imports) : given)
    const setOptions = (registry?: Registry) => {
      for (const [element, { scope, list }] of options) {
        const pending = this.#unknownOptions.get(element) ?? list
        this.#unknownOptions.set(
          element,
          pending.filter((each) => !setOption(element, each, packageScope(file) + scope, registry)),
        )
      }
    }
    // The standard options decide how the file is printed and loaded. The others may be defined in it.
    setOptions()
    this.text = new Printer(file, (element) => options.get(element)?.list ?? []).print()
    this.file = Object.assign(file, { name: OWN_NAME })
    this.imported = filesOf(file.dependency, imports)
    this.types = link(file, this.imported)
    if (isStrict) checkFile(file, this.imported)
    // Kafka Connect's schemas use Confluent's options without importing them.
    const implied = this.text.includes('(confluent.') ? filesOf([META_FILE], imports) : []
    this.#registry = registryOf([...implied, ...this.imported, file])
    setOptions(this.#registry)
  }

  normalized(): string {
    return this.#print(true)
  }

  expanded(): string {
    return this.#print(false)
  }

  serialized(): string {
    return Buffer.from(protobuf().toBinary(wellKnown().FileDescriptorProtoSchema, this.file)).toString('base64')
  }

  problemsReading(writer: ProtobufSchema): Problem[] {
    return [...protobufProblems(this, writer)]
  }

  decode(payload: Buffer): string {
    return decodeProtobuf(this.file, this.#registry, payload)
  }

  encode(json: string, message?: string): Uint8Array {
    return encodeProtobuf(this.file, this.#registry, json, message)
  }

  #print(isSorted: boolean): string {
    const all = (element: Element) => [
      ...optionsOf(element, this.#registry),
      ...(this.#unknownOptions.get(element) ?? []),
    ]
    return new Printer(this.file, all, isSorted).print()
  }
}

function textOf(base64: string, imports: Imports): string {
  return orInvalid('it is neither a .proto file nor a valid descriptor in base64', () => {
    const file = protobuf().fromBinary(wellKnown().FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
    const imported = filesOf([META_FILE, ...file.dependency], imports)
    link(file, imported)
    const registry = registryOf([...imported, Object.assign(file, { name: OWN_NAME })])
    return new Printer(file, (element) => optionsOf(element, registry)).print()
  })
}

function filesOf(names: readonly string[], imports: Imports): File[] {
  return distinct(
    names.flatMap((name) => {
      if (BUILT_IN.has(name) && !builtIns.has(name))
        builtIns.set(name, new ProtobufSchema(BUILT_IN.get(name)!, new Map(), false))
      const schema = imports.get(name) ?? builtIns.get(name)
      if (schema === undefined) return wellKnownFiles(name)
      return [...schema.imported, Object.create(schema.file, { name: { value: name } }) as File]
    }),
  )
}

function wellKnownFiles(name: string): File[] {
  const found = (Object.values(wellKnown()) as DescFile[]).find(
    ({ kind, proto }) => kind === 'file' && proto.name === name,
  )
  if (found === undefined) invalid(`the import ${name} is unknown: register it, and name it in "references"`)
  return [...found.dependencies.flatMap(({ proto }) => wellKnownFiles(proto.name)), found.proto]
}

function distinct(files: readonly File[]): File[] {
  const names = new Set<string>()
  return files.filter(({ name }) => !names.has(name) && names.add(name))
}

function registryOf(files: readonly File[]): Registry {
  const { create, createFileRegistry } = protobuf()
  return orInvalid('it cannot be loaded', () =>
    createFileRegistry(create(wellKnown().FileDescriptorSetSchema, { file: distinct(files) })),
  )
}
