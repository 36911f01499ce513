// Suggests the nearest known name for an unknown key.
//
// Pure. A settings file may have thousands of keys that are not known, so most names are ruled out without a
// comparison.

interface KnownName {
  readonly name: string
  readonly plain: string
  readonly letters: number
}

export class KnownNames {
  readonly #given: readonly string[]
  /** These are made at the first typo, since every start builds the list of all settings. */
  #names: readonly KnownName[] | undefined
  #byPlainName: ReadonlyMap<string, string> | undefined

  constructor(names: Iterable<string>) {
    this.#given = [...names]
  }

  /**
   * Returns the known name that `key` is most likely a typo of, or undefined if none is near. A name is near if it
   * differs only in case and in `_` or `-` for dots, if it is the topic's form of a broker setting (without `log.`), or
   * if a few edits lead to it.
   */
  likelyMeant(key: string): string | undefined {
    this.#names ??= this.#given.map((name) => ({ name, plain: plain(name), letters: lettersOf(plain(name)) }))
    this.#byPlainName ??= new Map(this.#names.map((known) => [known.plain, known.name]))
    const written = plain(key)
    const same = this.#byPlainName.get(written) ?? this.#byPlainName.get(`log.${written}`)
    if (same !== undefined) return same
    const letters = lettersOf(written)
    let nearest: string | undefined
    let least = editsAllowed(written) + 1
    for (const known of this.#names) {
      if (Math.abs(known.plain.length - written.length) >= least) continue
      // One edit removes at most one letter, and adds at most one.
      if (bitCount(known.letters ^ letters) > 2 * (least - 1)) continue
      const edits = editDistance(written, known.plain, least - 1)
      if (edits < least) {
        nearest = known.name
        least = edits
      }
    }
    return nearest
  }
}

function plain(name: string): string {
  return name.trim().toLowerCase().replace(/[_-]/g, '.')
}

function editsAllowed(name: string): number {
  return name.length < 8 ? 1 : name.length < 16 ? 2 : 3
}

/** Returns a bit for each letter that occurs. Other characters share the remaining bits. */
function lettersOf(name: string): number {
  let letters = 0
  for (let at = 0; at < name.length; at++) letters |= 1 << (name.charCodeAt(at) & 31)
  return letters
}

function bitCount(bits: number): number {
  let count = 0
  for (let rest = bits; rest !== 0; rest &= rest - 1) count++
  return count
}

/** These are the last three rows of the distance table. Known names are shorter than a row. */
const ROWS: readonly [Uint8Array, Uint8Array, Uint8Array] = [
  new Uint8Array(256),
  new Uint8Array(256),
  new Uint8Array(256),
]

/**
 * Counts the insertions, deletions, replacements and swaps of neighbours from one text to the other. Returns `most` + 1
 * if there are more than `most`. It computes only the cells within `most` of the diagonal, and stops once the texts are
 * too far apart.
 */
export function editDistance(from: string, to: string, most: number): number {
  if (Math.abs(from.length - to.length) > most) return most + 1
  let [beforeLast, last, current] = ROWS
  for (let column = 0; column <= to.length; column++) last[column] = Math.min(column, most + 1)
  let leastOfLast = 0
  for (let row = 1; row <= from.length; row++) {
    const first = Math.max(1, row - most)
    const end = Math.min(to.length, row + most)
    current[first - 1] = Math.min(row, most + 1)
    let leastOfRow = current[first - 1]!
    for (let column = first; column <= end; column++) {
      const replaced = last[column - 1]! + (from[row - 1] === to[column - 1] ? 0 : 1)
      let least = Math.min(replaced, last[column]! + 1, current[column - 1]! + 1)
      const swapped = row > 1 && column > 1 && from[row - 1] === to[column - 2] && from[row - 2] === to[column - 1]
      if (swapped) least = Math.min(least, beforeLast[column - 2]! + 1)
      current[column] = least
      leastOfRow = Math.min(leastOfRow, least)
    }
    current[end + 1] = most + 1
    // A swap continues from the row before the last.
    if (leastOfRow > most && leastOfLast >= most) return most + 1
    leastOfLast = leastOfRow
    const spare = beforeLast
    beforeLast = last
    last = current
    current = spare
  }
  return Math.min(last[to.length]!, most + 1)
}
