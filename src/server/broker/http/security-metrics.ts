// The metrics of TLS, SASL, ACLs and quotas. The counters are sums over all threads, since handshakes and logins happen
// off the shards too.
import { COUNTER, type CounterName, type Counters } from '../../../base/observe/counters.ts'
import { counter, type Family, gauge } from '../../../base/observe/prometheus.ts'

export interface SecurityFacts {
  /** The counters of every thread. */
  readonly counters: readonly Counters[]
  readonly expiries: readonly { readonly listener: string; readonly wallMs: number }[]
  readonly openListeners: readonly string[]
}

export function securityMetrics({ counters, expiries, openListeners }: SecurityFacts): Family[] {
  const total = (name: CounterName, divisor = 1) => [
    { value: counters.reduce((sum, each) => sum + each.get(COUNTER[name]), 0) / divisor },
  ]
  return [
    counter('tls_handshakes_total', 'TLS handshakes that succeeded on the Kafka listeners.', total('tlsHandshakes')),
    counter(
      'tls_handshake_failures_total',
      'TLS handshakes that failed or timed out on the Kafka listeners.',
      total('tlsHandshakeFailures'),
    ),
    counter('logins_total', 'SASL authentications that succeeded.', total('logins')),
    counter('login_failures_total', 'SASL authentications that failed.', total('loginFailures')),
    counter('denied_requests_total', 'Operations that the authorizer denied.', total('deniedRequests')),
    counter('quota_throttled_requests_total', 'Requests that a client quota throttled.', total('throttledRequests')),
    counter('quota_throttled_seconds_total', 'Throttle time that client quotas imposed.', total('throttledMs', 1000)),
    gauge(
      'certificate_expiry_timestamp_seconds',
      'Expiry of the certificate, in seconds since 1970.',
      expiries.map(({ listener, wallMs }) => ({ labels: { listener }, value: wallMs / 1000 })),
    ),
    gauge(
      'listener_open',
      '1 for each listener beyond loopback on which a client without credentials may do everything.',
      openListeners.map((listener) => ({ labels: { listener }, value: 1 })),
    ),
  ]
}
