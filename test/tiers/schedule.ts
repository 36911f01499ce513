// Chooses the long tests that run next. Pure.
import type { History } from './history.ts'

interface Named {
  readonly name: string
  readonly folders: readonly string[]
}

const isWithin = (path: string, folder: string) => `${path}/`.startsWith(`${folder}/`)

/**
 * A word is the name of a part, the beginning of names up to a slash, or a path. A path chooses the parts of the
 * folders above and below it. Without words all parts are chosen.
 */
export function chosenBy<Part extends Named>(words: readonly string[], parts: readonly Part[]): Part[] {
  if (words.length === 0) return [...parts]
  const chosen = words.flatMap((given) => {
    const word = given.replace(/^\.\/|\/$/g, '')
    const isRelated = (folder: string) => isWithin(word, folder) || isWithin(folder, word)
    const found = parts.filter(({ name, folders }) => isWithin(name, word) || folders.some(isRelated))
    if (found.length === 0) throw new Error(`no part has the name or the folder ${given}: --list shows them`)
    return found
  })
  return parts.filter((part) => chosen.includes(part))
}

/** The parts that have not passed come first, in their own order. */
export function stalestFirst<Part extends Named>(parts: readonly Part[], history: History): Part[] {
  const endedMs = ({ name }: Part) => history[name]?.endedMs ?? 0
  return parts.toSorted((a, b) => endedMs(a) - endedMs(b))
}
