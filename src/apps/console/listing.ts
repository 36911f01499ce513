// Searches, sorts and pages a list. Pure.
import type { Part } from './query.ts'
import type { Page } from './responses.ts'

/** `sortedBy` gives a row's sort key. Rows without one come last, and ties are ordered by name. */
export function pageOf<Row>(
  rows: readonly Row[],
  search: string,
  nameOf: (row: Row) => string,
  sortedBy: (row: Row) => string | number | null,
  isDescending: boolean,
  { offset, limit }: Part,
): Page<Row> {
  const wanted = search.toLowerCase()
  const found = wanted === '' ? [...rows] : rows.filter((row) => nameOf(row).toLowerCase().includes(wanted))
  const sign = isDescending ? -1 : 1
  found.sort((a, b) => {
    const one = sortedBy(a)
    const other = sortedBy(b)
    if (one === other) return nameOf(a) < nameOf(b) ? -1 : 1
    if (one === null || other === null) return one === null ? 1 : -1
    return one < other ? -sign : sign
  })
  return { rows: found.slice(offset, offset + limit), found: found.length, total: rows.length }
}
