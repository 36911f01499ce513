// The authorities that a client trusts when it has no truststore: those of Node's own TLS clients.
//
// They are needed as text, because the add-on's connections have an OpenSSL context of their own.
import { readFileSync } from 'node:fs'
import { nodeTls } from './node-tls.ts'

export const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

let authorities: string | undefined

/** Returns the certificates in PEM. Like Node, it reads NODE_EXTRA_CA_CERTS once. */
export function defaultAuthorities(): string {
  // Node has this function from 22.15 on. It also knows the system's store, if Node was told to use that.
  const tls: ReturnType<typeof nodeTls> & { getCACertificates?(type: 'default'): string[] } = nodeTls()
  if (authorities !== undefined) return authorities
  const trusted = tls.getCACertificates?.('default') ?? []
  authorities = (trusted.length > 0 ? trusted : [...tls.rootCertificates, ...extraAuthorities()]).join('\n')
  return authorities
}

function extraAuthorities(): string[] {
  const path = process.env.NODE_EXTRA_CA_CERTS
  if (!path) return []
  try {
    return readFileSync(path, 'latin1').match(PEM_CERTIFICATE) ?? []
  } catch {
    // Node warns of a file that it cannot read, and goes on without it.
    return []
  }
}
