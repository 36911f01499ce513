// Checks the depth of untrusted JSON, and parses it for display. Pure, and linear in the length of the text.
import { isDeeperThan } from '../../../base/model/json-depth.ts'

const DEPTH_MAX = 32
/** In valid JSON, commas and colons say nothing that the order of the other tokens does not. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s,:[\]{}"]+/g

/**
 * Names and scalars are kept as they were written, so numbers keep their digits, and members their order and their
 * duplicates.
 */
export type JsonNode = string | JsonBranch

export interface JsonBranch {
  readonly isArray: boolean
  /** The name of an array's member is its index. */
  readonly members: (readonly [name: string, node: JsonNode])[]
}

export function isTooDeep(text: string): boolean {
  return isDeeperThan(text, DEPTH_MAX)
}

/** Returns null unless the text is a JSON object or array of a limited depth. */
export function parseJson(text: string): JsonBranch | null {
  if (!/^\s*[[{]/.test(text) || isTooDeep(text)) return null
  try {
    JSON.parse(text)
  } catch {
    return null
  }
  const tokens = text.match(TOKEN)!
  let at = 0
  const read = (): JsonNode => {
    const token = tokens[at++]!
    if (token !== '[' && token !== '{') return token
    const branch: JsonBranch = { isArray: token === '[', members: [] }
    while (tokens[at] !== ']' && tokens[at] !== '}')
      branch.members.push([branch.isArray ? String(branch.members.length) : tokens[at++]!, read()])
    at++
    return branch
  }
  return read() as JsonBranch
}
