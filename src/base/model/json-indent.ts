const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\]|\{\}|[[\]{},:]|\s+/g
const INDENTS_MAX = 20

/** Indents JSON without parsing it, so that numbers keep their digits and members their order. */
export function indentedJson(json: string): string {
  let depth = 0
  const newLine = (by: number) => {
    depth = Math.max(0, depth + by)
    return `\n${'  '.repeat(Math.min(depth, INDENTS_MAX))}`
  }
  return json.replace(TOKEN, (token) => {
    if (token === '{' || token === '[') return token + newLine(1)
    if (token === '}' || token === ']') return newLine(-1) + token
    return token === ',' ? token + newLine(0) : token === ':' ? ': ' : token.trim()
  })
}
