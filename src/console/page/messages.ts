// The message browser of a topic: a form for the start position and the key, and the results, a page at a time.
import type { Message, Messages, ShownBytes } from '../responses.ts'
import { get } from './api.ts'
import { button, element, fill, problemList } from './dom.ts'
import { bytes, count, NONE, plural, time, visibleLines } from './format.ts'
import { indented } from './json-text.ts'
import type { ViewContext } from './view.ts'

const MESSAGES = 50
/** The page keeps at most this many rows. */
const ROWS_MAX = 2000
const COLUMNS = ['Time', 'Partition', 'Offset', 'Key', 'Value'] as const
const STARTS = { newest: 'Newest first', oldest: 'Oldest first', offset: 'From offset', time: 'From time' } as const
const FIELDS = ['partition', 'from', 'position', 'time', 'key'] as const
type Filter = Readonly<Record<(typeof FIELDS)[number], string>>

export function showMessages(context: ViewContext, section: HTMLElement, topic: string): void {
  const { values, signal } = context
  const number = { type: 'number', min: '0', step: '1', inputmode: 'numeric' }
  const fields = {
    partition: element('input', { ...number, placeholder: 'all', 'aria-label': 'Partition' }),
    from: element('select', {}, ...Object.entries(STARTS).map(([value, text]) => element('option', { value }, text))),
    position: element('input', { ...number, value: '0', 'aria-label': 'Offset' }),
    time: element('input', { type: 'datetime-local', step: '1', 'aria-label': 'Time' }),
    key: element('input', { placeholder: 'any', 'aria-label': 'Key contains' }),
  }
  for (const name of FIELDS) fields[name].value = values.get(name) ?? fields[name].value
  if (fields.from.value === '') fields.from.value = 'newest'
  const labelled = (text: string, field: HTMLElement) => element('label', {}, element('span', {}, text), field)
  const position = labelled('Offset', fields.position)
  const moment = labelled('Time', fields.time)
  const form = element(
    'form',
    { class: 'tools' },
    labelled('Show', fields.from),
    position,
    moment,
    labelled('Partition', fields.partition),
    labelled('Key contains', fields.key),
    element('button', { type: 'submit' }, 'Search'),
  )
  const results = element('div')
  const showFields = () => {
    position.hidden = fields.from.value !== 'offset'
    moment.hidden = fields.from.value !== 'time'
  }
  fields.from.addEventListener('change', showFields)
  let current = new AbortController()
  signal.addEventListener('abort', () => current.abort())
  const search = () => {
    current.abort()
    current = new AbortController()
    const filter = Object.fromEntries(FIELDS.map((name) => [name, fields[name].value])) as Filter
    const kept = Object.entries(filter).filter(
      ([name, value]) => value !== '' && !(name === 'position' && value === '0'),
    )
    context.remember({ name: topic, ...Object.fromEntries(kept) })
    new Search(context, results, topic, filter, current.signal).resume()
  }
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    search()
  })
  showFields()
  fill(section, form, results)
  search()
}

/** One search. It repeats its request until it finds a match or is stopped. */
class Search {
  readonly #context: ViewContext
  readonly #topic: string
  readonly #filter: Filter
  readonly #signal: AbortSignal
  readonly #rows = element('tbody')
  readonly #state = element('span', { role: 'status' })
  readonly #more = button('More', () => this.resume())
  readonly #stop = button('Stop', () => {
    this.#isStopped = true
  })
  readonly #problems = problemList()
  readonly #reported = new Set<string>()
  #next: string | null = null
  #found = 0
  #searched = 0
  #isStopped = false

  constructor(context: ViewContext, results: HTMLElement, topic: string, filter: Filter, signal: AbortSignal) {
    this.#context = context
    this.#topic = topic
    this.#filter = filter
    this.#signal = signal
    const titles = COLUMNS.map((title, column) => element('th', { scope: 'col', class: classOf(column) }, title))
    const table = element(
      'table',
      { class: 'messages' },
      element('caption', {}, 'Messages'),
      element('thead', {}, element('tr', {}, ...titles)),
      this.#rows,
    )
    const pager = element('div', { class: 'pager' }, this.#state, this.#stop, this.#more)
    fill(results, this.#problems, element('div', { class: 'wide' }, table), pager)
  }

  async resume(): Promise<void> {
    this.#isStopped = false
    this.#more.hidden = true
    const before = this.#found
    try {
      do {
        this.#stop.hidden = this.#searched === 0
        await this.#get()
      } while (this.#found === before && this.#next !== null && !this.#isStopped && !this.#signal.aborted)
      this.#context.showError(null)
    } catch (error) {
      if (!this.#signal.aborted) this.#context.showError(error)
    }
    this.#stop.hidden = true
    this.#more.hidden = this.#next === null || this.#found >= ROWS_MAX
  }

  async #get(): Promise<void> {
    const { time: moment, ...filter } = this.#filter
    const values = {
      ...{ ...filter, topic: this.#topic, limit: MESSAGES, at: this.#next },
      time: moment === '' ? null : new Date(moment).getTime(),
    }
    const { messages, next, searched, leftOut, problems } = await get<Messages>('messages', values, this.#signal)
    this.#next = next
    this.#found += messages.length
    this.#searched += searched
    for (const message of messages) this.#rows.append(this.#row(message))
    for (const problem of problems) this.#reported.add(problem)
    fill(this.#problems, ...Array.from(this.#reported, (problem) => element('li', {}, problem)))
    const none = this.#reported.size === 0 ? 'No messages' : 'No messages could be read'
    const parts = [
      this.#found === 0 && next === null ? none : plural(this.#found, 'message'),
      ...(this.#filter.key === '' ? [] : [`${count(this.#searched)} searched`]),
      ...(leftOut === 0 ? [] : [`${plural(leftOut, 'partition')} left out: choose one`]),
    ]
    fill(this.#state, parts.join(' · '))
  }

  #row(message: Message): HTMLElement {
    const { timestampMs, partition, offset, key, value } = message
    const open = button(count(offset), () => this.#toggle(row, open, message), {
      'aria-expanded': 'false',
      title: 'Show the whole message',
    })
    const cells = [time(timestampMs), partition, open, short(key), short(value)]
    const row = element('tr', {}, ...cells.map((cell, column) => element('td', { class: classOf(column) }, cell)))
    return row
  }

  async #toggle(row: HTMLElement, open: HTMLButtonElement, { partition, offset }: Message): Promise<void> {
    const isOpen = open.getAttribute('aria-expanded') === 'true'
    open.setAttribute('aria-expanded', String(!isOpen))
    if (isOpen) return row.nextElementSibling?.remove()
    const cell = element('td', { colspan: String(COLUMNS.length) })
    row.after(element('tr', { class: 'whole' }, cell))
    try {
      fill(cell, whole(await get<Message>('message', { topic: this.#topic, partition, offset }, this.#signal)))
    } catch (error) {
      fill(cell, (error as Error).message)
    }
  }
}

function classOf(column: number): string | null {
  return ['time', 'number minor', 'number', 'bytes', 'bytes'][column] ?? null
}

function short(shown: ShownBytes | null): HTMLElement {
  if (shown === null) return element('span', { class: 'quiet' }, 'null')
  if (shown.text === undefined)
    return element('span', { class: 'quiet' }, `${bytes(shown.bytes)}: ${spaced(shown.hex ?? '')}`)
  return element('span', {}, shown.text)
}

function whole({ key, value, headers, headerCount, timestampMs }: Message): HTMLElement {
  const part = (name: string, shown: ShownBytes | null) => [
    element('dt', {}, name, element('span', { class: 'quiet' }, shown === null ? '' : ` ${bytes(shown.bytes)}`)),
    element('dd', {}, long(shown)),
  ]
  const left = headerCount - headers.length
  return element(
    'dl',
    {},
    element('dt', {}, 'Time'),
    element('dd', {}, timestampMs === null ? NONE : new Date(timestampMs).toISOString()),
    ...part('Key', key),
    ...headers.flatMap((header) => part(`Header ${header.name}`, header.value)),
    ...(left > 0 ? [element('dt', {}, plural(left, 'more header'))] : []),
    ...part('Value', value),
  )
}

function long(shown: ShownBytes | null): HTMLElement {
  if (shown === null) return element('span', { class: 'quiet' }, 'null')
  const pre = element('pre')
  const shownBytes =
    shown.text === undefined ? (shown.hex ?? '').length / 2 : new TextEncoder().encode(shown.text).length
  // Line feeds and tabs are kept here. All other control characters are escaped.
  pre.textContent = shown.text === undefined ? dumped(shown.hex ?? '') : visibleLines(indented(shown.text))
  if (shownBytes >= shown.bytes) return pre
  return element(
    'div',
    {},
    pre,
    element('p', { class: 'quiet' }, `The first ${bytes(shownBytes)} of ${bytes(shown.bytes)}`),
  )
}

function spaced(hex: string): string {
  return hex.replace(/..(?=.)/g, '$& ')
}

/** Formats the bytes like `hexdump -C`. */
function dumped(hex: string): string {
  const lines: string[] = []
  for (let at = 0; at < hex.length; at += 32) {
    const line = hex.slice(at, at + 32)
    const letters = line.replace(/../g, (byte) => {
      const code = Number.parseInt(byte, 16)
      return code >= 0x20 && code < 0x7f ? String.fromCharCode(code) : '.'
    })
    lines.push(`${(at / 2).toString(16).padStart(6, '0')}  ${spaced(line).padEnd(47)}  ${letters}`)
  }
  return lines.join('\n')
}
