// Reads and checks the bearer token of an HTTP request. Pure.
import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'

export function bearerOf({ authorization = '' }: IncomingHttpHeaders): string | null {
  return /^Bearer +(\S+) *$/i.exec(authorization)?.[1] ?? null
}

/** The comparison takes constant time. */
export function hasToken(headers: IncomingHttpHeaders, token: string | null): boolean {
  const given = bearerOf(headers)
  return token !== null && given !== null && timingSafeEqual(digestOf(given), digestOf(token))
}

function digestOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
