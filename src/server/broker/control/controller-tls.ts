// Opens the sessions of a controller listener, after a TLS handshake if the listener has TLS. It uses Node's own TLS.
//
// Owner: the control thread.
import { COUNTER } from '../../../base/observe/counters.ts'
import { acceptTls } from '../../../base/tls/accept.ts'
import { identifyClient, logFailedHandshake } from '../../../cluster/security/tls-clients.ts'
import type { NodeSecurity } from '../security/node-security.ts'
import type { OpenSession } from './controller-port.ts'

export function sessionOpener({ options, certificates, thread }: NodeSecurity, listenerName: string): OpenSession {
  const { settings, counters, clientLog: log } = options
  const security = settings.security.listeners[listenerName]!
  return async (socket, address) => {
    if (security.tls === null) return { socket, session: thread.sessions.open(listenerName, address) }
    const failed = (reason: string) => {
      logFailedHandshake({ counters, log }, listenerName, address, reason)
      return null
    }
    const timeoutMs = settings['millrace.tls.handshake.timeout.ms']
    const tls = certificates.current.listeners[listenerName]!
    const accepted = await acceptTls(socket, tls, timeoutMs)
    if (typeof accepted === 'string') return failed(accepted)
    const truststores = { atBegin: tls.ca, now: certificates.current.listeners[listenerName]!.ca }
    const identity = identifyClient(settings, listenerName, accepted.certificate, truststores)
    if (typeof identity === 'string') return failed(identity)
    counters.add(COUNTER.tlsHandshakes, 1)
    return { socket: accepted.socket, session: thread.sessions.open(listenerName, address, identity) }
  }
}
