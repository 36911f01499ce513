// Formats text tables. A column is as wide as its widest cell, numbers are right-aligned, and lines have no trailing
// blanks.
export type Cell = string | number

/** This fills a cell that has no value. */
export const NONE = '-'

export function table(titles: readonly string[], rows: readonly (readonly Cell[])[]): string {
  const lines = [titles, ...rows]
  const widths = titles.map((_, column) => lines.reduce((most, line) => Math.max(most, shown(line[column]!).length), 0))
  return lines
    .map((line) =>
      line
        .map((cell, column) => padded(cell, widths[column]!))
        .join('  ')
        .trimEnd(),
    )
    .join('\n')
}

function padded(cell: Cell, width: number): string {
  return typeof cell === 'number' ? shown(cell).padStart(width) : shown(cell).padEnd(width)
}

function shown(cell: Cell): string {
  return shownText(String(cell))
}

/** Escapes control characters, so that text from clients cannot control the terminal. */
export function shownText(text: string): string {
  return text.replace(/\p{Cc}/gu, (control) => `\\x${control.charCodeAt(0).toString(16).padStart(2, '0')}`)
}
