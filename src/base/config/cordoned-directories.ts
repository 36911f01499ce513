// Reads `cordoned.log.dirs` (KIP-1066). Pure, so it compares paths as they are written.
export const CORDONED = 'cordoned.log.dirs'
/** This is the first metadata.version that can say which log directories are cordoned. */
export const CORDONED_DIRECTORIES_VERSION = 30

export function isCordoned(cordoned: readonly string[], path: string): boolean {
  return cordoned.some((each) => each === '*' || each.replace(/(?<=.)\/+$/, '') === path)
}

interface Node {
  readonly 'log.dirs': readonly string[]
}

/**
 * Returns the text that follows "key=value" if the node could not honour the value, or null. A new cluster has no level
 * yet.
 */
export function validateCordoned(
  text: string,
  node: Node,
  metadataVersion = CORDONED_DIRECTORIES_VERSION,
): string | null {
  const names = text.split(',').flatMap((each) => each.trim() || [])
  if (names.length === 0) return null
  const unknown = names.find((name) => !node['log.dirs'].some((path) => isCordoned([name], path)))
  if (unknown !== undefined)
    return `names ${unknown}, which is none of the log directories ${node['log.dirs'].join(', ')}`
  return metadataVersion >= CORDONED_DIRECTORIES_VERSION
    ? null
    : `needs a later metadata.version: millrace feature set metadata.version=${CORDONED_DIRECTORIES_VERSION}`
}
