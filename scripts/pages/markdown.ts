// Markdown for the generated tables of the manual.

export type Row = readonly string[]

export function table(header: Row, rows: readonly Row[]): string {
  const line = (cells: Row) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [line(header), `|${'---|'.repeat(header.length)}`, ...rows.map(line)].join('\n')
}

/** Returns a heading and a table for each section. A row goes to the first section whose pattern matches its name. */
export function sections(
  patterns: readonly (readonly [title: string, names: RegExp])[],
  header: Row,
  rows: readonly (readonly [name: string, ...cells: string[]])[],
): string {
  const titleOf = (name: string) => patterns.find(([, names]) => names.test(name))?.[0] ?? 'Other'
  return [...patterns.map(([title]) => title), 'Other']
    .flatMap((title) => {
      const found = rows.filter(([name]) => titleOf(name) === title).map(([name, ...cells]) => [code(name), ...cells])
      return found.length === 0 ? [] : [`### ${title}\n\n${table(header, found)}`]
    })
    .join('\n\n')
}

export function code(text: string | null): string {
  return text === null || text === '' ? '' : `\`${text}\``
}
