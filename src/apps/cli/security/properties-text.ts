// Writes settings in Java's .properties format. The text is ASCII, because Kafka's tools read it as ISO-8859-1.

export type Setting = readonly [key: string, value: string]

/** A string is a line that is written as it is, such as a comment. Each setting takes one line. */
export function formatProperties(lines: readonly (Setting | string)[]): string {
  return lines.map((line) => `${typeof line === 'string' ? line : lineOf(line)}\n`).join('')
}

/**
 * Replaces the lines of these settings in a file that `formatProperties` wrote. Returns null if one of them is no
 * longer there as one line.
 */
export function replaceProperties(text: string, settings: readonly Setting[]): string | null {
  const lines = text.split(/\r?\n/)
  for (const setting of settings) {
    const at = lines.findLastIndex((line) => line.split('=')[0]!.trim() === setting[0])
    if (at < 0 || lines[at]!.endsWith('\\')) return null
    lines[at] = lineOf(setting)
  }
  return lines.join('\n')
}

function lineOf([key, value]: Setting): string {
  return `${key}=${value.replace(/\\|[^ -~]/g, escaped)}`
}

function escaped(character: string): string {
  if (character === '\\') return '\\\\'
  return character === '\n' ? '\\n' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
