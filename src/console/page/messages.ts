// The message browser of a topic: a form for the start position and the key, and the results, a page at a time.
import type { Message, Messages, ShownBytes } from '../responses.ts'
import { ask } from './api.ts'
import { button, element, fill, problemList } from './dom.ts'
import { bytes, count, NONE, plural, time, visibleLines } from './format.ts'
import { indented } from './json-text.ts'
import type { Place } from './view.ts'

const MESSAGES = 50
/** The page keeps at most this many rows. */
const ROWS_MAX = 2000
const COLUMNS = ['Time', 'Partition', 'Offset', 'Key', 'Value'] as const
const STARTS = { newest: 'Newest first', oldest: 'Oldest first', offset: 'From offset', time: 'From time' } as const
const FIELDS = ['partition', 'from', 'position', 'time', 'key'] as const
type Asked = Readonly<Record<(typeof FIELDS)[number], string>>

export function showMessages(place: Place, section: HTMLElement, topic: string): void {
  const { values, signal } = place
  const number = { type: 'number', min: '0', step: '1', inputmode: 'numeric' }
  const fields = {
    partition: element('input', { ...number, placeholder: 'all', 'aria-label': 'Partition' }),
    from: element('select', {}, ...Object.entries(STARTS).map(([value, words]) => element('option', { value }, words))),
    position: element('input', { ...number, value: '0', 'aria-label': 'Offset' }),
    time: element('input', { type: 'datetime-local', step: '1', 'aria-label': 'Time' }),
    key: element('input', { placeholder: 'any', 'aria-label': 'Key contains' }),
  }
  for (const name of FIELDS) fields[name].value = values.get(name) ?? fields[name].value
  if (fields.from.value === '') fields.from.value = 'newest'
  const labelled = (words: string, field: HTMLElement) => element('label', {}, element('span', {}, words), field)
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
    const asked = Object.fromEntries(FIELDS.map((name) => [name, fields[name].value])) as Asked
    const kept = Object.entries(asked).filter(
      ([name, value]) => value !== '' && !(name === 'position' && value === '0'),
    )
    place.remember({ name: topic, ...Object.fromEntries(kept) })
    new Search(place, results, topic, asked, current.signal).goOn()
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
  readonly #place: Place
  readonly #topic: string
  readonly #asked: Asked
  readonly #signal: AbortSignal
  readonly #rows = element('tbody')
  readonly #state = element('span', { role: 'status' })
  readonly #more = button('More', () => this.goOn())
  readonly #stop = button('Stop', () => {
    this.#isStopped = true
  })
  readonly #problems = problemList()
  readonly #told = new Set<string>()
  #next: string | null = null
  #found = 0
  #searched = 0
  #isStopped = false

  constructor(place: Place, results: HTMLElement, topic: string, asked: Asked, signal: AbortSignal) {
    this.#place = place
    this.#topic = topic
    this.#asked = asked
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

  async goOn(): Promise<void> {
    this.#isStopped = false
    this.#more.hidden = true
    const before = this.#found
    try {
      do {
        this.#stop.hidden = this.#searched === 0
        await this.#ask()
      } while (this.#found === before && this.#next !== null && !this.#isStopped && !this.#signal.aborted)
      this.#place.complain(null)
    } catch (error) {
      if (!this.#signal.aborted) this.#place.complain(error)
    }
    this.#stop.hidden = true
    this.#more.hidden = this.#next === null || this.#found >= ROWS_MAX
  }

  async #ask(): Promise<void> {
    const { time: moment, ...asked } = this.#asked
    const values = {
      ...{ ...asked, topic: this.#topic, limit: MESSAGES, at: this.#next },
      time: moment === '' ? null : new Date(moment).getTime(),
    }
    const { messages, next, searched, leftOut, problems } = await ask<Messages>('messages', values, this.#signal)
    this.#next = next
    this.#found += messages.length
    this.#searched += searched
    for (const message of messages) this.#rows.append(this.#row(message))
    for (const problem of problems) this.#told.add(problem)
    fill(this.#problems, ...Array.from(this.#told, (problem) => element('li', {}, problem)))
    const none = this.#told.size === 0 ? 'No messages' : 'No messages could be read'
    const parts = [
      this.#found === 0 && next === null ? none : plural(this.#found, 'message'),
      ...(this.#asked.key === '' ? [] : [`${count(this.#searched)} searched`]),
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
      fill(cell, whole(await ask<Message>('message', { topic: this.#topic, partition, offset }, this.#signal)))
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
