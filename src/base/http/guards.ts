// The access checks of the console and the schema registry: the Host header, cross-site requests and certificates.
// Pure.
import type { IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'

/** These headers go with every response. */
export const SAFE_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cross-origin-opener-policy': 'same-origin',
}

/**
 * Guards against DNS rebinding: a page of another name that resolves here is rejected by its Host header. Null `hosts`
 * allows any.
 */
export function isForHost({ host = '' }: IncomingHttpHeaders, hosts: readonly string[] | null): boolean {
  return hosts === null || hosts.includes(host.toLowerCase().replace(/:\d+$/, ''))
}

/** Returns the names under which a listener on this loopback address is reached. */
export function loopbackHosts(host: string): string[] {
  return ['localhost', '127.0.0.1', '[::1]', host.toLowerCase()]
}

/** Pages of other sites must not even make the broker do work. Programs and old browsers do not send this header. */
export function isForeign({ 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  return site !== undefined && !['same-origin', 'none'].includes(String(site))
}

/** Whether the client has shown a certificate that the port trusts. */
export function isCertified(socket: Socket): boolean {
  const secure = socket as TLSSocket
  return secure.authorized === true && secure.getPeerX509Certificate() !== undefined
}

export const CERTIFICATE_NEEDED =
  'the listener of the users requires a client certificate (ssl.client.auth), and so does a login here: ' +
  'show one that it trusts, over HTTPS (millrace.http.ssl=true) and past any proxy that ends TLS'
