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
  const titleOf = (name: string) => {
    const section = patterns.find(([, names]) => names.test(name))
    if (section === undefined) throw new Error(`${name} belongs to no section: add a pattern in scripts/pages`)
    return section[0]
  }
  return patterns
    .flatMap(([title]) => {
      const found = rows.filter(([name]) => titleOf(name) === title).map(([name, ...cells]) => [code(name), ...cells])
      return found.length === 0 ? [] : [`### ${title}\n\n${table(header, found)}`]
    })
    .join('\n\n')
}

export function code(text: string | null): string {
  return text === null || text === '' ? '' : `\`${text}\``
}
