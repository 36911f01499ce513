// Judges whether a new certificate may replace the one in use. Pure.
import { X509Certificate } from 'node:crypto'
import { formatName, subjectOf } from './names.ts'

export interface RenewalRules {
  readonly 'ssl.allow.dn.changes': boolean
  readonly 'ssl.allow.san.changes': boolean
}

/** Returns the times between which the first certificate of a chain in PEM is valid. */
export function validityOf(chain: string): { readonly fromMs: number; readonly untilMs: number } {
  const { validFrom, validTo } = new X509Certificate(chain)
  return { fromMs: Date.parse(validFrom), untilMs: Date.parse(validTo) }
}

/** Returns the text that follows the name of the keystore, or null if the certificate is valid now. */
export function validateDates(chain: string, wallMs: number): string | null {
  const { fromMs, untilMs } = validityOf(chain)
  if (wallMs > untilMs) return `has a certificate that expired at ${new Date(untilMs).toISOString()}`
  return wallMs < fromMs ? `has a certificate that is not valid before ${new Date(fromMs).toISOString()}` : null
}

/** A node's rights depend on its subject, and its clients check its host names. So as in Kafka, both must stay. */
export function validateRenewal(before: string, after: string, wallMs: number, rules: RenewalRules): string | null {
  const old = new X509Certificate(before)
  const renewed = new X509Certificate(after)
  const oldSubject = formatName(subjectOf(old.raw))
  const subject = formatName(subjectOf(renewed.raw))
  if (subject !== oldSubject && !rules['ssl.allow.dn.changes']) {
    return `has the subject ${subject} instead of ${oldSubject}, which needs ssl.allow.dn.changes=true or a restart`
  }
  const lost = hostsOf(old).filter((host) => !hostsOf(renewed).includes(host))
  if (lost.length > 0 && !rules['ssl.allow.san.changes']) {
    return `has a certificate without ${lost.join(', ')}, which needs ssl.allow.san.changes=true or a restart`
  }
  return validateDates(after, wallMs)
}

/** Node writes a comma within a name as an escape. */
function hostsOf({ subjectAltName }: X509Certificate): string[] {
  return subjectAltName?.split(', ') ?? []
}
