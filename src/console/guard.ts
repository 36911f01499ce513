// Who may ask the console, and for what. Pure.
import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import type { ConsoleRequest } from '../observe/http.ts'

/** Sent with everything that a browser may show. */
export const SAFE_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cross-origin-opener-policy': 'same-origin',
}

/** `hosts`: null for any. A page of another name, which was made to lead here, is refused by the name that it asks for. */
export function isForHost({ host = '' }: IncomingHttpHeaders, hosts: readonly string[] | null): boolean {
  return hosts === null || hosts.includes(host.toLowerCase().replace(/:\d+$/, ''))
}

const PROXY_HEADER = /^(?:forwarded|via|x-forwarded-.+|x-real-ip)$/

/** A proxy on this machine connects from loopback, for a client that may be anywhere. nginx adds no header unasked, but speaks HTTP/1.0. */
export function isProxied({ headers, httpVersion }: Pick<ConsoleRequest, 'headers' | 'httpVersion'>): boolean {
  return httpVersion === '1.0' || Object.keys(headers).some((name) => PROXY_HEADER.test(name))
}

/** Pages of other sites may not even have the broker do work. Programs and old browsers do not say where they come from. */
export function isForeign({ 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  return site !== undefined && !['same-origin', 'none'].includes(String(site))
}

/** Takes as long for a wrong token as for the right one. */
export function hasToken({ authorization = '' }: IncomingHttpHeaders, token: string | null): boolean {
  const [, given] = /^Bearer +(\S+) *$/i.exec(authorization) ?? []
  return token !== null && given !== undefined && timingSafeEqual(digestOf(given), digestOf(token))
}

function digestOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
