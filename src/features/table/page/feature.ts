// Joins tables to the console's page: a tab that shows one key's present value, and its records.
import { element, fill } from '../../../apps/console/page/dom.ts'
import { count } from '../../../apps/console/page/format.ts'
import type { PageFeature } from '../../../apps/console/page/page-feature.ts'
import { short } from '../../../apps/console/page/records/message.ts'
import { MessageTable } from '../../../apps/console/page/records/message-table.ts'
import { search } from '../../../apps/console/page/records/reading.ts'
import type { ViewContext } from '../../../apps/console/page/view.ts'
import type { Message } from '../../../apps/console/records/responses.ts'

const TAB = 'key'
const HINT =
  'It reads the partitions that the hashes of Java, librdkafka and Sarama give the key, the newest record first.'

export const tableOnPage: PageFeature = { topicTab: { id: TAB, title: 'Key', show: showKey } }

function showKey(context: ViewContext, section: HTMLElement, topic: string): void {
  const key = element('input', { maxlength: '1024', spellcheck: 'false' })
  const as = element(
    'select',
    {},
    element('option', { value: 'text' }, 'Text'),
    element('option', { value: 'hex' }, 'Hex'),
  )
  key.value = context.values.get('key') ?? ''
  as.value = context.values.get('as') === 'hex' ? 'hex' : 'text'
  const labelled = (text: string, field: HTMLElement) => element('label', {}, element('span', {}, text), field)
  const submit = element('button', { type: 'submit' }, 'Look up')
  const form = element('form', { class: 'tools' }, labelled('Key', key), labelled('Written as', as), submit)

  const present = element('p', { 'aria-live': 'polite' })
  const bar = element('div', { class: 'pager' })
  const below = element('div', { class: 'pager' })
  const table: MessageTable = new MessageTable(topic, context.signal, () => fill(present, ...presentOf(table.messages)))
  let current = new AbortController()
  const lookUp = () => {
    current.abort()
    current = new AbortController()
    context.remember({ name: topic, tab: TAB, key: key.value, as: as.value })
    table.cut(0)
    const signal = AbortSignal.any([context.signal, current.signal])
    search(
      { context: { ...context, signal }, query: { topic, key: key.value, as: as.value }, table, bar, below },
      'key',
    )
  }
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    lookUp()
  })
  fill(section, form, element('p', { class: 'quiet' }, HINT), present, bar, table.element, below)
  if (key.value !== '') lookUp()
}

/** The messages come newest first. Each partition that has the key gets a sentence, since no order relates them. */
function presentOf(messages: readonly Message[]): (Node | string)[] {
  const counting = messages.filter(({ transaction }) => transaction !== 'aborted' && transaction !== 'open')
  const newest = counting.filter((each) => each === counting.find(({ partition }) => partition === each.partition))
  return newest.flatMap(({ partition, offset, value, transaction }) => {
    const where = `offset ${count(offset)} of partition ${partition}`
    if (transaction === 'unknown') return [`Whether the record at ${where} is committed is not known yet. `]
    return value === null ? [`Deleted at ${where}. `] : [`Present value, at ${where}: `, short(value), ' ']
  })
}
