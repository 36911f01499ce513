// The messages of a topic: a form that says which to read, their table, and what can be done with them.
import { button, element, fill } from '../dom.ts'
import { count } from '../format.ts'
import type { ViewContext } from '../view.ts'
import { exportMessages, produce, replay } from './actions.ts'
import { MessageTable } from './message-table.ts'
import { search, tail } from './reading.ts'

const STARTS = {
  newest: 'Newest first',
  oldest: 'Oldest first',
  offset: 'From offset',
  time: 'From time',
  live: 'Live tail',
}
const PLACES = { any: 'Everything', key: 'Key', value: 'Value', headers: 'Headers' }
const CASES = { match: 'Match', ignore: 'Ignore' }

export function showMessages(context: ViewContext, section: HTMLElement, topic: string): void {
  const { form, read } = filterForm(context.values)
  const note = element('p', { class: 'done', 'aria-live': 'polite' })
  const report = (text: string) => fill(note, text)
  const bar = element('div', { class: 'pager' })
  const below = element('div', { class: 'pager' })
  const table = new MessageTable(topic, context.signal, () => showActions())
  let current = new AbortController()
  const start = () => {
    current.abort()
    current = new AbortController()
    const { time, ...filter } = read()
    const kept = Object.entries({ ...filter, time }).filter(([, value]) => value !== '')
    context.remember({ name: topic, ...Object.fromEntries(kept) })
    table.cut(0)
    const reading = {
      context: { ...context, signal: AbortSignal.any([context.signal, current.signal]) },
      query: { ...filter, topic, time: time === '' ? null : new Date(time).getTime() },
    }
    const run = filter.from === 'live' ? tail : search
    run({ ...reading, table, bar, below })
  }
  const onProduced = (text: string) => {
    report(text)
    const { from, text: wanted } = read()
    if (from === 'newest' && wanted === '') start()
  }
  const replaying = button('Replay', () => replay(topic, table.chosen, onProduced))
  const exporting = button('Export', () =>
    exportMessages(topic, table.chosen.length > 0 ? table.chosen : table.messages, report),
  )
  const showActions = () => {
    const { length } = table.chosen
    replaying.disabled = length === 0
    exporting.disabled = table.messages.length === 0
    replaying.textContent = length === 0 ? 'Replay' : `Replay ${count(length)}`
    exporting.textContent = length === 0 ? 'Export' : `Export ${count(length)}`
  }
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    report('')
    start()
  })
  const producing = button('Produce', () => produce(topic, onProduced))
  const actions = element('div', { class: 'actions' }, producing, replaying, exporting)
  fill(section, form, element('div', { class: 'record-bar' }, bar, actions), note, table.element, below)
  start()
}

/** The form begins with the values of the URL. */
function filterForm(values: URLSearchParams) {
  const number = { type: 'number', min: '0', step: '1', inputmode: 'numeric' }
  const select = (choices: object) =>
    element('select', {}, ...Object.entries(choices).map(([value, text]) => element('option', { value }, text)))
  const fields = {
    from: select(STARTS),
    position: element('input', { ...number, placeholder: '0' }),
    time: element('input', { type: 'datetime-local', step: '1' }),
    partition: element('input', { ...number, placeholder: 'all' }),
    text: element('input', { placeholder: 'any text', maxlength: '1024', spellcheck: 'false' }),
    in: select(PLACES),
    case: select(CASES),
  }
  const given = values.has('key')
    ? new URLSearchParams([['text', values.get('key')!], ['in', 'key'], ...values])
    : values
  for (const [name, field] of Object.entries(fields)) {
    field.value = given.get(name) ?? field.value
    if (field instanceof HTMLSelectElement && field.value === '') field.selectedIndex = 0
  }
  const labelled = (text: string, field: HTMLElement) => element('label', {}, element('span', {}, text), field)
  const position = labelled('Offset', fields.position)
  const moment = labelled('Time', fields.time)
  const submit = element('button', { type: 'submit' })
  const showFields = () => {
    position.hidden = fields.from.value !== 'offset'
    moment.hidden = fields.from.value !== 'time'
    submit.textContent = fields.from.value === 'live' ? 'Follow' : 'Search'
  }
  fields.from.addEventListener('change', showFields)
  showFields()
  const form = element(
    'form',
    { class: 'tools' },
    labelled('Show', fields.from),
    position,
    moment,
    labelled('Partition', fields.partition),
    labelled('Contains', fields.text),
    labelled('Look in', fields.in),
    labelled('Case', fields.case),
    submit,
  )
  const read = () =>
    Object.fromEntries(Object.entries(fields).map(([name, { value }]) => [name, value])) as Record<
      keyof typeof fields,
      string
    >
  return { form, read }
}
