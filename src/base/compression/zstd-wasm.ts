// Zstandard's reference implementation as WebAssembly, for what Node's zlib can't do.
//
// Thread: each has its own instance, whose memory grows to fit the largest batch and never shrinks.
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ownRequire, requireFrom } from '../lib/libraries.ts'
import { CorruptCompressionError, DecompressedTooLongError } from './errors.ts'

/** The functions return a length or a negative error code. This code means that the output buffer is too small. */
const OUTPUT_TOO_SMALL = -70

/** The package's inner module: functions of zstd.h, and memory to call them with. */
interface Zstd {
  /** Missing until the module is initialized. */
  readonly HEAPU8: Uint8Array
  _malloc(bytes: number): number
  _free(at: number): void
  _ZSTD_compressBound(bytes: number): number
  _ZSTD_compress(output: number, outputMax: number, input: number, length: number, level: number): number
  _ZSTD_decompress(output: number, outputMax: number, input: number, length: number): number
  instantiateWasm(imports: object, receive: (instance: object) => object): object
  init(): void
}

/** The type declarations of the oldest supported Node lack it. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object, imports: object) => object
}

let loaded: Zstd | undefined
let entryPath: string | null | undefined

export function compressByWasm(bytes: Uint8Array, level: number): Uint8Array {
  const zstd = load()
  const outputMax = zstd._ZSTD_compressBound(bytes.length)
  const result = call(zstd, bytes, outputMax, (output, input) =>
    zstd._ZSTD_compress(output, outputMax, input, bytes.length, level),
  )
  if (typeof result === 'number') throw new Error(`zstd: error ${-result}`)
  return result
}

/** `possibleMax` bounds the frames' output. It allocates that much, or `bytesMax` if that is less. */
export function decompressByWasm(bytes: Uint8Array, bytesMax: number, possibleMax: number): Uint8Array {
  const outputMax = Math.min(possibleMax, bytesMax)
  const zstd = load()
  const result = call(zstd, bytes, outputMax, (output, input) =>
    zstd._ZSTD_decompress(output, outputMax, input, bytes.length),
  )
  if (typeof result !== 'number') return result
  if (result === OUTPUT_TOO_SMALL && outputMax < possibleMax) throw new DecompressedTooLongError(bytesMax)
  throw new CorruptCompressionError(`zstd: error ${-result}`)
}

/** Calls a function with its input and room for its output; returns a copy of what it wrote, or its error. */
function call(
  zstd: Zstd,
  bytes: Uint8Array,
  outputMax: number,
  work: (output: number, input: number) => number,
): Uint8Array | number {
  const input = zstd._malloc(bytes.length + outputMax)
  if (input === 0) throw new RangeError(`zstd: no memory for ${bytes.length + outputMax} bytes`)
  try {
    zstd.HEAPU8.set(bytes, input)
    const output = input + bytes.length
    const length = work(output, input)
    return length < 0 ? length : zstd.HEAPU8.slice(output, output + length)
  } finally {
    zstd._free(input)
  }
}

/** A program's bundle lacks the library's files. */
export function hasWasm(): boolean {
  return entryOf() !== null
}

function entryOf(): string | null {
  if (entryPath !== undefined) return entryPath
  try {
    entryPath = ownRequire().resolve('@bokuweb/zstd-wasm')
  } catch {
    entryPath = null
  }
  return entryPath
}

function load(): Zstd {
  if (loaded !== undefined) return loaded
  const entry = entryOf()
  if (entry === null) {
    throw new Error(
      "in a bundle, compressing with zstd needs Node 22.15 or later: choose another codec, or mark 'millrace' as external",
    )
  }
  const { Module } = requireFrom(entry)('./zstd.js') as { Module: Zstd }
  // The module is shared by the thread. A bundled copy of this file may have initialized it already.
  if (Module.HEAPU8 === undefined) {
    const program = readFileSync(join(dirname(entry), 'zstd.wasm'))
    // The package's own way to load it is asynchronous; this hook, which Emscripten has for it, is not.
    Module.instantiateWasm = (imports, receive) =>
      receive(new WebAssembly.Instance(new WebAssembly.Module(program), imports))
    Module.init()
  }
  loaded = Module
  return loaded
}
