// The table of CONTRIBUTING.md that says which long tests belong to which folders.
import { LONG_PARTS } from '../../test/tiers/long-parts.ts'
import { code, table } from './markdown.ts'

/** Folders that have the same parts share a row. */
export function longTestTables(): Record<string, string> {
  const foldersByParts = new Map<string, string[]>()
  for (const folder of new Set(LONG_PARTS.flatMap(({ folders }) => folders).sort())) {
    const parts = LONG_PARTS.filter(({ folders }) => folders.includes(folder))
    const names = parts.map(({ name }) => code(name)).join(', ')
    foldersByParts.set(names, [...(foldersByParts.get(names) ?? []), folder])
  }
  const rows = Array.from(foldersByParts, ([names, folders]) => [folders.map(code).join(', '), names])
  return { 'long tests': table(['Folder', 'Parts'], rows) }
}
