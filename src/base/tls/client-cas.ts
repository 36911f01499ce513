// Finds the CAs of a truststore that a client's certificate rests on, so that their removal can be noticed later.
//
// A CA's id stands for its key, so a CA that is only issued again keeps it.
import { createHash, X509Certificate } from 'node:crypto'
import { setNewest } from '../lib/set-newest.ts'

/** A node has a truststore for each listener, and gets a new one at each renewal. */
const CACHED_MAX = 16
/** These 96 bits keep the list short for a truststore with all public CAs. */
const ID_CHARACTERS = 16

const cached = new Map<string, readonly { readonly id: string; readonly certificate: X509Certificate }[]>()

/**
 * The handshake has verified the certificate, but does not tell its chain. So one that an intermediate CA has signed
 * counts as resting on all CAs of the truststore.
 */
export function casBehind(certificate: Uint8Array, truststore: string): string[] {
  const all = casOf(truststore)
  const client = all.length > 1 ? parsed(certificate) : null
  const issuer = all.find(({ certificate: ca }) => client?.checkIssued(ca) && client.verify(ca.publicKey))
  return (issuer === undefined ? all : [issuer]).map(({ id }) => id)
}

/** One listener may still trust a CA that another has given up. */
export function listenerCa(listenerName: string, id: string): string {
  return `${listenerName} ${id}`
}

export function caIdsOf(truststore: string): string[] {
  return casOf(truststore).map(({ id }) => id)
}

export function hasAllCas(truststore: string, ids: readonly string[]): boolean {
  const present = new Set(caIdsOf(truststore))
  return ids.every((id) => present.has(id))
}

function casOf(truststore: string) {
  if (!cached.has(truststore)) {
    const blocks = truststore.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
    const certificates = blocks.flatMap((block) => parsed(block) ?? [])
    setNewest(
      cached,
      truststore,
      certificates.map((certificate) => ({ id: idOf(certificate), certificate })),
      CACHED_MAX,
    )
  }
  return cached.get(truststore)!
}

function idOf({ publicKey }: X509Certificate): string {
  const key = publicKey.export({ type: 'spki', format: 'der' })
  return createHash('sha256').update(key).digest('base64').slice(0, ID_CHARACTERS)
}

/** Returns null if Node cannot read the certificate or its key. */
function parsed(contents: string | Uint8Array): X509Certificate | null {
  try {
    const certificate = new X509Certificate(contents)
    return certificate.publicKey && certificate
  } catch {
    return null
  }
}
