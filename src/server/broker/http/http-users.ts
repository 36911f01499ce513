// The users of the console and the schema registry are those of one SASL listener, and must show what that listener
// asks for.
import type { ServerOptions } from 'node:https'
import type { Settings } from '../../../base/config/settings.ts'
import { contextOptionsOf } from '../../../base/native/node-tls-options.ts'
import type { BoundListener } from '../listeners.ts'
import type { NodeTls } from '../security/certificates.ts'

/** OpenSSL's trust settings that follow a certificate, in DER: it is trusted for clientAuth. */
const TRUSTED_FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex')

/**
 * Returns the SASL listener whose users log in over HTTP. The inter-broker listener is often hidden from them, so it
 * comes last.
 */
export function usersListener(settings: Settings, listeners: readonly BoundListener[]): BoundListener | undefined {
  const withSasl = listeners.filter(({ name }) => settings.security.listeners[name]!.sasl !== null)
  return withSasl.find(({ name }) => name !== settings['inter.broker.listener.name']) ?? withSasl[0]
}

export function needsCertificate(settings: Settings, listeners: readonly BoundListener[]): boolean {
  const listener = usersListener(settings, listeners)
  return listener !== undefined && settings.security.listeners[listener.name]!.tls?.clientAuth === 'required'
}

/**
 * Returns null for plain HTTP. A handshake never requires a certificate, because probes and the holders of tokens have
 * none.
 */
export function httpsOptions(
  settings: Settings,
  listeners: readonly BoundListener[],
  tls: NodeTls,
): ServerOptions | null {
  if (tls.http === null) return null
  if (!needsCertificate(settings, listeners)) return contextOptionsOf(tls.http)
  const ca = asAnchors(tls.listeners[usersListener(settings, listeners)!.name]!.ca)
  return { ...contextOptionsOf({ ...tls.http, ca }), requestCert: true, rejectUnauthorized: false }
}

/**
 * A listener trusts authorities that are no roots too. Node's HTTPS server drops the option for that, so each is marked
 * as trusted.
 */
function asAnchors(pem: string): string {
  return pem.replace(/CERTIFICATE-----([^-]+)-----END /g, (_, base64: string) => {
    const marked = Buffer.concat([Buffer.from(base64, 'base64'), TRUSTED_FOR_CLIENTS]).toString('base64')
    return `TRUSTED CERTIFICATE-----\n${marked.replace(/.{1,64}/g, '$&\n')}-----END TRUSTED `
  })
}
