// A parsed file among the files that it imports. Each is loaded into the library at most once, and its importers share
// that. Pure.
import type { DescFile, FileRegistry } from '@bufbuild/protobuf'
import { once, protobuf, wellKnown } from '../format/libraries.ts'
import { orInvalid } from '../format/schema.ts'
import { step, withinSteps } from '../format/steps.ts'
import { BUILT_IN } from './built-in.ts'
import type { File } from './descriptors.ts'
import { link, type Types, typesOf, type UnknownType } from './link.ts'
import { Parser } from './parse.ts'

export class LinkedFile {
  readonly file: File
  /**
   * The files that this one reaches, directly or not, with their paths. Of two types with one name, the later counts.
   */
  readonly imported = new Map<LinkedFile, string>()
  readonly unknownTypes: readonly UnknownType[] = []
  /** The paths of the built-in files whose types are used without an import. */
  readonly impliedPaths: string[] = []
  readonly #ownTypes: Types
  #types: Types
  #loaded: DescFile | undefined

  /**
   * As in Confluent's registry, a file sees all its references and the built-in types, and an import may lead nowhere.
   */
  constructor(file: File, references: readonly (readonly [string, LinkedFile])[], loaded?: DescFile) {
    this.file = file
    this.#loaded = loaded
    this.#ownTypes = new Map(typesOf(file))
    const named = new Set(references.map(([path]) => path))
    this.#types = this.#import([
      ...file.dependency.flatMap((path) => (named.has(path) ? [] : builtIn(path))),
      ...references,
    ])
    if (loaded !== undefined) return
    const missing = link(file, this.#types).map(({ name }) => name.replace(/^\.?/, '.'))
    if (missing.length === 0) return
    const all = [...builtIns().keys()].flatMap(builtIn)
    const implied = new Set(missing.flatMap((name) => all.filter(([, each]) => each.#ownTypes.has(name)).slice(0, 1)))
    this.impliedPaths = Array.from(implied, ([path]) => path)
    this.#types = this.#import([...implied])
    this.unknownTypes = link(file, this.#types)
  }

  /** The types of the file and of all that it reaches. */
  get types(): Types {
    return this.#types
  }

  /** Returns the name of a known type without its package. */
  localName(name: string): string {
    step(this.imported.size)
    const home = [...this.imported.keys(), this].findLast((each) => each.#ownTypes.has(name))
    return home?.file.package ? name.slice(home.file.package.length + 1) : name
  }

  /** Throws a `SchemaError` for a file with an unknown type, or with names that only a parser takes. */
  registry(): FileRegistry {
    // The library follows every path to an import, so it gets each file once, under a number and without its own
    // imports.
    const files = Array.from(this.imported.keys(), (each, i): DescFile => {
      each.#loaded ??= each.registry().getFile(each.file.name)!
      return { ...each.#loaded, proto: altered(each.file, { name: `${i}` }), dependencies: [] }
    })
    const own = altered(this.file, { dependency: Object.keys(files) })
    return orInvalid('it cannot be loaded', () => protobuf().createFileRegistry(own, (name) => files[Number(name)]))
  }

  #import(direct: readonly (readonly [string, LinkedFile])[]): Types {
    for (const [, { imported }] of direct) {
      step(imported.size)
      for (const [each, path] of imported) this.imported.set(each, path)
    }
    for (const [path, each] of direct) {
      this.imported.delete(each)
      this.imported.set(each, path)
    }
    const types = [...this.imported.keys(), this].flatMap((each) => [...each.#ownTypes])
    step(2 * types.length)
    return new Map(types)
  }
}

/** Returns the built-in file of this path as a reference, or none. */
export function builtIn(path: string): [string, LinkedFile][] {
  const make = builtIns().get(path)
  return make === undefined ? [] : [[path, make()]]
}

/** Returns a shallow copy, which keeps the library's defaults. */
export function altered(file: File, changes: Partial<File>): File {
  return Object.assign(Object.create(Object.getPrototypeOf(file)), file, changes)
}

const builtIns = once(() => {
  const makers = new Map<string, () => LinkedFile>()
  const add = (path: string, make: () => LinkedFile) =>
    makers.set(
      path,
      once(() => withinSteps(make)),
    )
  for (const [path, text] of BUILT_IN) add(path, () => new LinkedFile(new Parser(text).file, []))
  for (const each of Object.values(wellKnown()) as DescFile[])
    if (each.kind === 'file')
      add(
        each.proto.name,
        () =>
          new LinkedFile(
            each.proto,
            each.dependencies.flatMap(({ proto }) => builtIn(proto.name)),
            each,
          ),
      )
  return makers
})
