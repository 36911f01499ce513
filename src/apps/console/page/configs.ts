// The configs of a topic or a broker, with their sources and a search.
import type { ConfigRow } from '../responses.ts'
import { button, element, fill } from './dom.ts'
import { count } from './format.ts'
import { type Column, table } from './table.ts'
import { loadOnce, type ViewContext } from './view.ts'

/** With `alter`, each row has a button. */
export function showConfigs(
  context: ViewContext,
  section: HTMLElement,
  get: () => Promise<ConfigRow[]>,
  alter: ((config: ConfigRow, onDone: () => void) => void) | null = null,
): void {
  const search = element('input', { type: 'search', placeholder: 'Search', 'aria-label': 'Search configs' })
  const onlySet = element('input', { type: 'checkbox' })
  const status = element('span', { role: 'status', class: 'quiet' })
  const shown = element('div', { class: 'configs' })
  let configs: readonly ConfigRow[] = []
  const columns: Column<ConfigRow>[] = [
    { title: 'Config', cell: ({ name }) => name },
    { title: 'Value', cell: shownValue },
    { title: 'Source', cell: ({ source }) => source },
  ]
  if (alter !== null) {
    const cell = (config: ConfigRow) =>
      button('Alter', () => alter(config, load), { 'aria-label': `Alter ${config.name}` })
    columns.push({ title: '', cell })
  }
  function draw(): void {
    const wanted = search.value.trim().toLowerCase()
    const rows = configs.filter(
      ({ name, source }) => name.includes(wanted) && !(onlySet.checked && source === 'default'),
    )
    fill(status, `${count(rows.length)} of ${count(configs.length)}`)
    fill(shown, table('Configs', columns, rows))
  }
  function load(): void {
    loadOnce(context, async () => {
      configs = await get()
      draw()
    })
  }
  for (const input of [search, onlySet]) input.addEventListener('input', draw)
  const tools = element('div', { class: 'tools' }, search, element('label', {}, onlySet, ' Hide defaults'), status)
  fill(section, tools, shown)
  load()
}

function shownValue({ value, source, isSensitive }: ConfigRow): HTMLElement {
  if (isSensitive) return element('em', { class: 'quiet' }, 'hidden')
  return element('span', { class: source === 'default' ? 'quiet' : 'own' }, value ?? '')
}
