// JSON that comes from strangers: its depth, and its layout for a reader. Pure, and linear in the length of the text.

const DEPTH_MAX = 32
/** Indentation may make a text so many times as long, or this long. */
const GROWTH_MAX = 4
const LENGTH_ALLOWED = 50_000
const STRING_OR_SPACE = /("(?:[^"\\]|\\.)*")|\s+/g

/** Looks at brackets only, so it can be asked before the text is parsed. */
export function isTooDeep(text: string): boolean {
  let depth = 0
  let isInString = false
  for (let at = 0; at < text.length; at++) {
    const character = text[at]
    if (character === '"') isInString = !isInString
    else if (isInString) at += character === '\\' ? 1 : 0
    else if (character === ']' || character === '}') depth--
    else if ((character === '[' || character === '{') && ++depth > DEPTH_MAX) return true
  }
  return false
}

/** JSON gets a line for each part, unless that changes it (numbers may have more digits than JavaScript keeps) or blows it up. */
export function indented(text: string): string {
  if (!/^\s*[[{]/.test(text) || isTooDeep(text)) return text
  try {
    const value: unknown = JSON.parse(text)
    if (JSON.stringify(value) !== text.replace(STRING_OR_SPACE, '$1')) return text
    const lines = JSON.stringify(value, null, 2)
    return lines.length <= Math.max(LENGTH_ALLOWED, GROWTH_MAX * text.length) ? lines : text
  } catch {
    return text
  }
}
