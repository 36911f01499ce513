// Maps a client certificate to a principal, by ssl.principal.mapping.rules.
import { type PrincipalRule, parsePrincipalRules } from '../config/security/principal-rules.ts'
import { formatName, subjectOf } from './names.ts'

const SUBJECT_CHARACTERS_MAX = 4096

/** The keys come from a node's settings, so there is at most one for each listener. */
const parsedRules = new Map<string, readonly PrincipalRule[]>()

/** Returns null if no rule matches, or if the certificate cannot be read. Never throws. */
export function principalOf(certificate: Uint8Array | null, rules: string): string | null {
  if (certificate === null) return 'User:ANONYMOUS'
  try {
    const subject = formatName(subjectOf(certificate))
    if (subject.length > SUBJECT_CHARACTERS_MAX) return null
    for (const rule of parsedRules.getOrInsertComputed(rules, () => parsePrincipalRules(rules))) {
      const name = rule(subject)
      if (name !== null) return `User:${name}`
    }
    return null
  } catch {
    return null
  }
}
