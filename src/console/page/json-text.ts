// Checks the depth of untrusted JSON, and indents it for display. Pure, and linear in the length of the text.

const DEPTH_MAX = 32
/** Indentation may grow a text by this factor, or up to `LENGTH_ALLOWED`. */
const GROWTH_MAX = 4
const LENGTH_ALLOWED = 50_000
const STRING_OR_SPACE = /("(?:[^"\\]|\\.)*")|\s+/g

/** It only counts brackets, so it can run before the text is parsed. */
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

/** Indents JSON, unless that changes it (numbers may have more digits than JavaScript keeps) or makes it too long. */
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
