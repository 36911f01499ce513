// Parses and applies `ssl.principal.mapping.rules`: `RULE:pattern/replacement/[LU]` and `DEFAULT`, separated by commas.
//
// Pure. Subjects come from strangers, so patterns match in linear time.
import { linearPattern } from '../../lib/linear-pattern.ts'

/** Returns the user name of a subject, or null if the rule does not match all of it. */
export type PrincipalRule = (subject: string) => string | null

const RULE = /\s*(?:DEFAULT\s*|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)\/?\s*)?(?:,|$)/sy
const REFERENCE = /\\(.)|\$(\d+)|\$\{(\w+)\}|\$/gs
const CHARACTERS_MAX = 65_536

/** Throws an error whose message follows "key=value". */
export function parsePrincipalRules(text: string): PrincipalRule[] {
  if (text.length > CHARACTERS_MAX) throw new Error(`has more than ${CHARACTERS_MAX} characters`)
  const rules: PrincipalRule[] = []
  for (let at = 0; at < text.length; at = RULE.lastIndex) {
    RULE.lastIndex = at
    const [whole, pattern, replacement = '', letterCase = ''] = RULE.exec(text) ?? []
    const number = rules.length + 1
    if (whole === undefined)
      throw new Error(`has a rule (number ${number}) that is neither DEFAULT nor RULE:pattern/replacement/[LU]`)
    if (pattern !== undefined) rules.push(ruleOf(pattern, replacement, letterCase, number))
    else if (whole.includes('DEFAULT')) rules.push((subject) => subject)
  }
  if (rules.length === 0) throw new Error('has no rule, so every certificate would be refused')
  return rules
}

function ruleOf(text: string, replacement: string, letterCase: string, number: number): PrincipalRule {
  const pattern = linearPattern(text)
  if (pattern === null) {
    throw new Error(
      `has a pattern (rule ${number}) that is invalid, too large, or needs lookaround or back references, which RE2 lacks`,
    )
  }
  for (const [reference, , , name] of replacement.matchAll(REFERENCE)) {
    if (reference === '$' || (name !== undefined && !text.includes(`<${name}>`))) {
      throw new Error(`has a replacement (rule ${number}) with a $ that names no group`)
    }
  }
  return (subject) => {
    if (!pattern.matches(subject)) return null
    const name = pattern.replaceAll(subject, (group) => expand(replacement, pattern.groupCount, group))
    return letterCase === 'L' ? name.toLowerCase() : letterCase === 'U' ? name.toUpperCase() : name
  }
}

/** As in Kafka, a reference takes as many digits as name a group, and one that names none stays as it is written. */
function expand(replacement: string, groupCount: number, group: (which: number | string) => string): string {
  return replacement.replace(REFERENCE, (reference, escaped?: string, digits = '', name?: string) => {
    if (escaped !== undefined) return escaped
    if (name !== undefined) return group(name)
    let length = digits.length
    while (length > 0 && Number(digits.slice(0, length)) > groupCount) length--
    return length === 0 ? reference : group(Number(digits.slice(0, length))) + digits.slice(length)
  })
}
