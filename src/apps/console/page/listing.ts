// A long list with a search field, a sortable table and a pager. Its state is kept in the URL.
import type { Page } from '../responses.ts'
import { element, fill, problemList } from './dom.ts'
import { type Column, pager, type Sorting, table } from './table.ts'
import type { ViewContext } from './view.ts'

const TYPING_MS = 200

export interface ListingOptions<Row> {
  readonly context: ViewContext
  readonly caption: string
  readonly rowsMax: number
  readonly columns: readonly Column<Row>[]
  readonly sorting: Sorting
  get(query: Readonly<Record<string, string | number>>): Promise<Page<Row>>
  /** Returns further state to keep in the URL. */
  others?(): Readonly<Record<string, string>>
}

export interface Listing {
  readonly search: HTMLElement
  readonly element: HTMLElement
  /** Reloads the list from its first row, with the current filters. */
  readonly begin: () => void
  readonly reload: () => void
}

export function listing<Row>(options: ListingOptions<Row>): Listing {
  const { context, caption, rowsMax, columns, others = () => ({}) } = options
  const { values, signal } = context
  const shown = element('div')
  const field = element('input', { type: 'search', placeholder: 'Search', 'aria-label': `Search ${caption}` })
  field.value = values.get('search') ?? ''
  let offset = Number(values.get('offset') ?? 0) || 0
  let sorting = { by: values.get('sort') ?? options.sorting.by, isDescending: values.get('order') === 'down' }
  let requestCount = 0

  async function load(): Promise<void> {
    const mine = ++requestCount
    const query = { search: field.value, sort: sorting.by, order: sorting.isDescending ? 'down' : 'up', offset }
    try {
      const page = await options.get({ ...query, limit: rowsMax })
      // A newer request has superseded this response.
      if (signal.aborted || mine !== requestCount) return
      // The last rows of the list have been deleted.
      if (page.rows.length === 0 && offset > 0) return begin()
      const { by, isDescending } = sorting
      context.remember({
        ...(field.value === '' ? {} : { search: field.value }),
        ...(by === options.sorting.by ? {} : { sort: by }),
        ...(isDescending ? { order: 'down' } : {}),
        ...(offset === 0 ? {} : { offset: String(offset) }),
        ...others(),
      })
      const onSort = (to: Sorting) => {
        sorting = to
        begin()
      }
      fill(
        shown,
        problemList(page.problems),
        table(caption, columns, page.rows, sorting, onSort),
        pager(page, offset, rowsMax, goTo),
      )
      context.showError(null)
    } catch (error) {
      if (!signal.aborted && mine === requestCount) context.showError(error)
    }
  }

  function goTo(to: number): void {
    offset = to
    load()
    scrollTo(0, 0)
  }

  function begin(): void {
    offset = 0
    load()
  }

  let typing = 0
  field.addEventListener('input', () => {
    clearTimeout(typing)
    typing = setTimeout(begin, TYPING_MS)
  })
  load()
  return { search: field, element: shown, begin, reload: () => void load() }
}
