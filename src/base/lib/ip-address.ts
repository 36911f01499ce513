// Converts IP addresses between text and their 4 or 16 bytes, and matches them with ranges. Pure.
import { isIPv4, isIPv6 } from 'node:net'

const GROUPS = 8

/**
 * Returns null for a text that is not an address. The zone of an IPv6 address is dropped, since it means nothing on
 * another machine.
 */
export function addressToBytes(text: string): Uint8Array | null {
  if (isIPv4(text)) return Uint8Array.from(text.split('.'), Number)
  const [address = ''] = text.split('%')
  if (!isIPv6(address)) return null
  // The last two groups may be an IPv4 address.
  const plain = address.replace(/(\d+)\.(\d+)\.(\d+)\.(\d+)$/, (_, ...parts) => {
    const [a = 0, b = 0, c = 0, d = 0] = parts.slice(0, 4).map(Number)
    return `${((a << 8) | b).toString(16)}:${((c << 8) | d).toString(16)}`
  })
  const [first = [], last] = plain.split('::').map((part) => part.split(':').filter((group) => group !== ''))
  const groups =
    last === undefined ? first : [...first, ...Array(GROUPS - first.length - last.length).fill('0'), ...last]
  return Uint8Array.from(groups.flatMap((group) => [Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 255]))
}

/** Returns null unless there are 4 or 16 bytes. IPv6 is written as Java does: all groups, without `::`. */
export function addressFromBytes(bytes: Uint8Array): string | null {
  if (bytes.length === 4) return bytes.join('.')
  if (bytes.length !== 2 * GROUPS) return null
  return Array.from({ length: GROUPS }, (_, i) => ((bytes[2 * i]! << 8) | bytes[2 * i + 1]!).toString(16)).join(':')
}

/**
 * Writes an address as Java does, which is how ACLs and quotas name it. An IPv4-mapped address is unwrapped, and any
 * other text stays.
 */
export function javaAddress(text: string): string {
  const plain = text.replace(/^::ffff:(?=\d+\.)/i, '')
  const bytes = plain.includes(':') ? addressToBytes(plain) : null
  return bytes === null ? plain : addressFromBytes(bytes)!
}

export interface AddressRange {
  readonly bytes: Uint8Array
  readonly prefixBits: number
}

/**
 * Parses CIDR notation as leniently as Apache Kafka: bits after the prefix do not count, and leading zeros are decimal.
 * Returns null for any other text, and for an IPv4-mapped address, which no client is known by.
 */
export function parseRange(text: string): AddressRange | null {
  const [, address = '', bits] =
    /^((?:\d{1,3}\.){3}\d{1,3})\/(\d{1,2})$/.exec(text) ?? /^(?=.*:)([^/]+)\/\+?(\d+)$/.exec(text) ?? []
  const bytes = addressToBytes(address.replace(/^\[(.*)\]$/, '$1').replace(/\b0+(?=\d)/g, ''))
  if (bytes === null || Number(bits) > 8 * bytes.length || addressFromBytes(bytes)!.startsWith('0:0:0:0:0:ffff:'))
    return null
  return { bytes, prefixBits: Number(bits) }
}

/** A range has only addresses of its own family. */
export function isInRange(address: string, { bytes, prefixBits }: AddressRange): boolean {
  const own = addressToBytes(address)
  return (
    own?.length === bytes.length &&
    own.every((byte, i) => 8 * i >= prefixBits || (byte ^ bytes[i]!) >> Math.max(0, 8 * i + 8 - prefixBits) === 0)
  )
}
