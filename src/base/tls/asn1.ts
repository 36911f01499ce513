// Reads and writes ASN.1 with node-forge, which is loaded on first use. Bytes are binary strings there, and buffers
// here.

import type * as Forge from 'node-forge'
import { requireLibrary } from '../lib/libraries.ts'

export type Asn1 = Forge.asn1.Asn1

export const Tag = {
  Boolean: 1,
  Integer: 2,
  BitString: 3,
  OctetString: 4,
  Oid: 6,
  Utf8String: 12,
  Sequence: 16,
  Set: 17,
  PrintableString: 19,
  T61String: 20,
  Ia5String: 22,
  UtcTime: 23,
  GeneralizedTime: 24,
  GeneralString: 27,
  BmpString: 30,
} as const

const UNIVERSAL = 0
const CONTEXT = 0x80

let library: typeof Forge.asn1 | undefined

/** The whole library, which only PKCS#12 needs. */
export function forge(): typeof Forge {
  return requireLibrary('node-forge')
}

function asn1(): typeof Forge.asn1 {
  library ??= requireLibrary<typeof Forge.asn1>('node-forge/lib/asn1.js')
  return library
}

/** The structure is not the expected one. The message has none of its bytes. */
export class Asn1Error extends Error {
  override name = 'Asn1Error'

  constructor() {
    super('is damaged or cut short')
  }
}

export function decode(bytes: Uint8Array): Asn1 {
  // The typings know only an older form of the options.
  const options = { strict: true, parseAllBytes: false, decodeBitStrings: false } as unknown as boolean
  try {
    return asn1().fromDer(Buffer.from(bytes).toString('latin1'), options)
  } catch {
    throw new Asn1Error()
  }
}

export function encode(node: Asn1): Buffer {
  return Buffer.from(asn1().toDer(node).getBytes(), 'latin1')
}

export function isUniversal(node: Asn1 | undefined, tag: number): boolean {
  return node?.tagClass === UNIVERSAL && node.type === tag
}

export function partsOf(node: Asn1 | undefined): Asn1[] {
  if (!Array.isArray(node?.value)) throw new Asn1Error()
  return node.value
}

/** BER may split a string into parts. */
export function bytesOf(node: Asn1 | undefined): Buffer {
  if (node === undefined) throw new Asn1Error()
  return Array.isArray(node.value) ? Buffer.concat(node.value.map(bytesOf)) : Buffer.from(node.value, 'latin1')
}

export function oidOf(node: Asn1 | undefined): string {
  if (!isUniversal(node, Tag.Oid) || typeof node!.value !== 'string' || node!.value.length > 64) throw new Asn1Error()
  try {
    return asn1().derToOid(node!.value as unknown as Forge.util.ByteStringBuffer)
  } catch {
    throw new Asn1Error()
  }
}

export function countOf(node: Asn1 | undefined): number {
  if (!isUniversal(node, Tag.Integer)) throw new Asn1Error()
  return bytesOf(node).reduce((count, byte) => count * 256 + byte, 0)
}

export function universal(tag: number, content: Uint8Array | Asn1[]): Asn1 {
  return create(UNIVERSAL, tag, content)
}

export function tagged(tag: number, content: Uint8Array | Asn1[]): Asn1 {
  return create(CONTEXT, tag, content)
}

export function sequence(...parts: Asn1[]): Asn1 {
  return universal(Tag.Sequence, parts)
}

export function oid(text: string): Asn1 {
  return universal(Tag.Oid, Buffer.from(asn1().oidToDer(text).getBytes(), 'latin1'))
}

function create(tagClass: number, tag: number, content: Uint8Array | Asn1[]): Asn1 {
  const isConstructed = Array.isArray(content)
  return asn1().create(tagClass, tag, isConstructed, isConstructed ? content : Buffer.from(content).toString('latin1'))
}
