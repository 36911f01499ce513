// Checks a node's settings for listeners that anybody may use, for certificates that expire or cannot be read, and for
// an exposed HTTP port.

import { X509Certificate } from 'node:crypto'
import { formatAddress, isLoopback } from '../../../base/config/listeners.ts'
import type { TlsSettings } from '../../../base/config/security/security-settings.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import { PEM_CERTIFICATE } from '../../../base/tls/default-authorities.ts'
import { loadTlsOptions } from '../../../base/tls/options.ts'
import type { Finding } from './findings.ts'

const DAYS_LEFT_MIN = 30

export function securityFindings(settings: Settings, wallMs: number): Finding[] {
  const { listeners, http } = settings.security
  const served = [
    ...Object.entries(listeners).map(([name, { tls }]) => [name, tls] as const),
    ['the HTTP port', http] as const,
  ]
  return [
    openListeners(settings),
    ...served.flatMap(([name, tls]) => (tls === null ? [] : certificate(`certificate of ${name}`, tls, wallMs))),
    ...httpPort(settings),
  ]
}

function openListeners({ security }: Settings): Finding {
  const name = 'open listeners'
  if (security.openListeners.length === 0) return { name, found: 'none', state: 'good' }
  return {
    name,
    found: security.openListeners.join(', '),
    state: 'advice',
    why: 'Whoever reaches them may read, write and delete everything. Bind them to loopback, or use TLS, SASL and ACLs.',
    mend: 'millrace tls init --help',
  }
}

/** A chain is valid only as long as all of its certificates are. */
function certificate(name: string, tls: TlsSettings, wallMs: number): Finding {
  let chain: X509Certificate[]
  try {
    chain = Array.from(
      loadTlsOptions(tls, 'server').cert.matchAll(PEM_CERTIFICATE),
      ([pem]) => new X509Certificate(pem),
    )
  } catch (error) {
    return {
      name,
      found: 'cannot be read',
      state: 'bad',
      why: `The node cannot start or renew it: ${(error as Error).message}`,
    }
  }
  const fromMs = Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom)))
  const toMs = Math.min(...chain.map(({ validTo }) => Date.parse(validTo)))
  const why =
    'Clients and nodes reject a certificate outside its dates. Replace the keystore: a running node loads it by itself.'
  if (wallMs < fromMs) return { name, found: `valid only from ${dayOf(fromMs)}`, state: 'bad', why }
  if (wallMs > toMs) return { name, found: `expired on ${dayOf(toMs)}`, state: 'bad', why }
  const found = `valid until ${dayOf(toMs)}`
  return toMs - wallMs < DAYS_LEFT_MIN * DAY_MS ? { name, found, state: 'advice', why } : { name, found, state: 'good' }
}

/** The port of a node without credentials gives away nothing that its listeners do not. */
function httpPort(settings: Settings): Finding[] {
  const { 'millrace.http.listener': listener, security } = settings
  if (listener === null || isLoopback(listener.host) || !security.isSecured) return []
  const gaps = [
    ...(security.http === null ? ['Passwords and tokens cross the network in the clear: set millrace.http.ssl.'] : []),
    ...(security.hasPublicMetrics
      ? [
          '/metrics names topics and groups to anybody: set millrace.http.metrics.token in place of millrace.http.metrics.public.',
        ]
      : []),
  ]
  const finding = { name: 'HTTP port', found: formatAddress(listener) }
  return [gaps.length === 0 ? { ...finding, state: 'good' } : { ...finding, state: 'advice', why: gaps.join(' ') }]
}

function dayOf(wallMs: number): string {
  return new Date(wallMs).toISOString().slice(0, 10)
}
