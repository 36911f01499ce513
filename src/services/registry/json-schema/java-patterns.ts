// Spells the escapes of Java's patterns in JavaScript's syntax, since Confluent's registry takes them. JavaScript's
// older syntax would take them too, but as letters. Pure.

/** These are the members of Java's POSIX classes whose names JavaScript lacks. */
const CLASSES: ReadonlyMap<string, string> = new Map([
  ['p{Alnum}', '0-9A-Za-z'],
  ['p{Blank}', String.raw` \t`],
  ['p{Cntrl}', String.raw`\x00-\x1f\x7f`],
  ['p{Digit}', '0-9'],
  ['p{Graph}', '!-~'],
  ['p{Print}', ' -~'],
  ['p{Punct}', String.raw`!-\x2f:-@\x5b-\x60\x7b-~`],
  ['p{Space}', String.raw` \t-\r`],
  ['p{XDigit}', '0-9A-Fa-f'],
  ['h', String.raw` \t\xa0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000`],
  ['a', String.raw`\x07`],
  ['e', String.raw`\x1b`],
])
const LINE_BREAK = String.raw`(?:\r\n|[\n-\r\x85\u2028\u2029])`
const PART = /\\Q(.*?)(?:\\E|$)|\\([pPx]\{[\w=]+\}|.)|[[\]]/gs
const PUNCTUATION = /[ -/:-@[-`{-~]/g

export function withoutJava(source: string): string {
  let isInClass = false
  return source.replace(PART, (part, quoted?: string, escaped?: string) => {
    if (quoted !== undefined) return quoted.replace(PUNCTUATION, inHex)
    if (escaped === undefined) {
      isInClass = part === '['
      return part
    }
    // A needless escape would put a class into the older syntax, which has no `\p`.
    if (escaped.length === 1 && escaped.match(PUNCTUATION)) return inHex(escaped)
    if (escaped.startsWith('x{')) return `\\u${escaped.slice(1)}`
    if (escaped === 'R' && !isInClass) return LINE_BREAK
    const members = CLASSES.get(escaped)
    if (members !== undefined) return isInClass ? members : `[${members}]`
    const others = /^(P|H$)/.test(escaped) ? CLASSES.get(escaped[0]!.toLowerCase() + escaped.slice(1)) : undefined
    return others === undefined || isInClass ? part : `[^${others}]`
  })
}

function inHex(character: string): string {
  return `\\x${character.charCodeAt(0).toString(16)}`
}
