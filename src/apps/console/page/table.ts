// Builds tables with right-aligned numbers and sortable headings, and the pager of long lists.
import type { Page } from '../responses.ts'
import { button, type Child, element } from './dom.ts'
import { count } from './format.ts'

export interface Column<Row> {
  readonly title: string
  readonly isNumber?: boolean
  /** The column is hidden on narrow screens. */
  readonly isMinor?: boolean
  /** The name to sort by. */
  readonly sort?: string
  readonly cell: (row: Row) => Child
}

export interface Sorting {
  readonly by: string
  readonly isDescending: boolean
}

export function table<Row>(
  caption: string,
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  sorting: Sorting | null = null,
  onSort: (sorting: Sorting) => void = () => undefined,
): HTMLElement {
  const classOf = ({ isNumber = false, isMinor = false }: Column<Row>) =>
    [isNumber ? 'number' : '', isMinor ? 'minor' : ''].join(' ').trim() || null
  const titles = columns.map((column) => {
    const { title, sort } = column
    if (sort === undefined) return element('th', { scope: 'col', class: classOf(column) }, title)
    const isSorted = sorting?.by === sort
    const state = !isSorted ? null : sorting.isDescending ? 'descending' : 'ascending'
    const isDescending = isSorted ? !sorting.isDescending : column.isNumber === true
    const by = button(title, () => onSort({ by: sort, isDescending }))
    return element('th', { scope: 'col', class: classOf(column), 'aria-sort': state }, by)
  })
  const lines = rows.map((row) =>
    element('tr', {}, ...columns.map((column) => element('td', { class: classOf(column) }, column.cell(row)))),
  )
  return element(
    'div',
    { class: 'wide' },
    element(
      'table',
      {},
      element('caption', {}, caption),
      element('thead', {}, element('tr', {}, ...titles)),
      element('tbody', {}, ...lines),
    ),
  )
}

/** Shows a range such as `1–100 of 2,000`, with buttons for the previous and the next page. */
export function pager(page: Page<unknown>, offset: number, limit: number, goTo: (offset: number) => void): HTMLElement {
  const { found, total, rows } = page
  const range = found === 0 ? 'None' : `${count(offset + 1)}–${count(offset + rows.length)} of ${count(found)}`
  const text = found === total ? range : `${range} found, ${count(total)} in all`
  return element(
    'div',
    { class: 'pager' },
    element('span', { role: 'status' }, text),
    button('Previous', () => goTo(Math.max(0, offset - limit)), { disabled: offset === 0 }),
    button('Next', () => goTo(offset + limit), { disabled: offset + rows.length >= found }),
  )
}
