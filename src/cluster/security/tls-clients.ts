// A TLS handshake, on a broker listener or on a controller listener, ends here with the client's principal or with a
// line in the log.
import type { ListenerSecurity } from '../../base/config/security/security-settings.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import { principalOf } from '../../base/tls/principal.ts'
import type { KnownIdentity } from './sessions.ts'

/**
 * Returns the reason if the client must be rejected. With SASL a certificate only admits, and the login names the
 * client.
 */
export function identifyClient(
  { tls, sasl }: ListenerSecurity,
  certificate: Uint8Array | null,
): KnownIdentity | string {
  if (sasl !== null) return {}
  const principal = principalOf(certificate, tls!.principalRules)
  return principal === null
    ? "no rule of ssl.principal.mapping.rules matches the subject of the client's certificate"
    : { principal }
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
