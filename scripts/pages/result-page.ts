// Reads the figures of a page in bench/results.
import { readFileSync } from 'node:fs'

export class ResultPage {
  readonly name: string
  readonly #lines: readonly string[]

  constructor(name: string, text = readFileSync(new URL(`../../bench/results/${name}.md`, import.meta.url), 'utf8')) {
    this.name = name
    this.#lines = text.split('\n')
  }

  /** This link works from a page in docs/. */
  get link(): string {
    return `[samples](../bench/results/${this.name}.md)`
  }

  /** Returns the value of a line such as `- commit: 30f03356`. */
  fact(key: string): string {
    const prefix = `- ${key}: `
    const line = this.#lines.find((each) => each.startsWith(prefix))
    if (line === undefined) throw new Error(`bench/results/${this.name}.md does not name its ${key}`)
    return line.slice(prefix.length)
  }

  /** Returns the part of the page under a heading of the second level. */
  section(heading: string): ResultPage {
    const from = this.#lines.indexOf(`## ${heading}`)
    if (from < 0) throw new Error(`bench/results/${this.name}.md has no section ${heading}`)

    const rest = this.#lines.slice(from + 1)
    const next = rest.findIndex((line) => line.startsWith('## '))
    return new ResultPage(this.name, (next < 0 ? rest : rest.slice(0, next)).join('\n'))
  }

  /**
   * Returns a median as the page prints it, without its range. It comes from the first table that has the column, and a
   * row whose first cell is `rowTitle`.
   */
  median(rowTitle: string, columnTitle: string): string {
    let columnTitles: string[] | null = null
    for (const line of this.#lines) {
      if (!line.startsWith('|')) {
        columnTitles = null
        continue
      }

      const cells = line
        .slice(1, -1)
        .split('|')
        .map((cell) => cell.trim())
      columnTitles ??= cells
      const cell = cells[0] === rowTitle ? cells[columnTitles.indexOf(columnTitle)] : undefined
      const median = /^\d[\d.,]*/.exec(cell ?? '')?.[0]
      if (median !== undefined) return median
    }
    throw new Error(`bench/results/${this.name}.md has no figure for "${rowTitle}" and "${columnTitle}"`)
  }
}

/** Returns the value of a fact that all the pages must share, or throws with those that differ. */
export function commonFact(pages: readonly ResultPage[], key: string): string {
  const values = new Set(pages.map((page) => page.fact(key)))
  if (values.size === 1) return pages[0]!.fact(key)

  const found = pages.map((page) => `${page.name} has ${page.fact(key)}`)
  throw new Error(`the results differ in their ${key}, so run npm run bench:manual: ${found.join(', ')}`)
}
