import type { Settings } from '../../base/config/settings.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import { casBehind, hasAllCas } from '../../base/tls/client-cas.ts'
import { principalOf } from '../../base/tls/principal.ts'
import type { KnownIdentity } from './sessions.ts'

/**
 * Returns the reason if the client must be rejected. With SASL a certificate only admits, and the login names the
 * client. A client can draw its handshake out, so the truststore may have changed since that began.
 */
export function identifyClient(
  settings: Settings,
  listenerName: string,
  certificate: Uint8Array | null,
  truststores: { readonly atBegin: string; readonly now: string },
): KnownIdentity | string {
  const { tls, sasl } = settings.security.listeners[listenerName]!
  const { atBegin, now } = truststores
  const cas = certificate === null ? undefined : casBehind(certificate, atBegin)
  if (cas !== undefined && atBegin !== now && !hasAllCas(now, cas))
    return 'a CA has left the truststore during the handshake'
  if (sasl !== null) return { cas }
  const principal = principalOf(certificate, tls!.principalRules)
  return principal === null
    ? "no rule of ssl.principal.mapping.rules matches the subject of the client's certificate"
    : { principal, cas }
}

/** An empty reason stands for a peer that left without a word, as a health check does. */
export function logFailedHandshake(
  { counters, log }: { readonly counters: Counters; readonly log: LimitedLog },
  listener: string,
  peer: string,
  reason: string,
): void {
  if (reason === '') return
  counters.add(COUNTER.tlsHandshakeFailures, 1)
  log.write('warn', () => ({ listener, peer }), `a TLS handshake has failed: ${reason}`)
}
