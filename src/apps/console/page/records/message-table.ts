// The table of messages. A row can be chosen, and opens to the whole message.
import type { Message } from '../../records/responses.ts'
import { get } from '../api.ts'
import { button, element, fill } from '../dom.ts'
import { count, time } from '../format.ts'
import { short, whole } from './message.ts'

const COLUMNS = ['Time', 'Partition', 'Offset', 'Key', 'Value'] as const
const CLASSES = ['time', 'number partition', 'number', 'bytes', 'bytes'] as const
const MARKS = {
  aborted: ['aborted', 'Its transaction was aborted. Consumers with read_committed skip it.'],
  open: ['open transaction', 'Its transaction has not ended. Consumers with read_committed wait for it.'],
  unknown: ['outcome unknown', 'Its transaction has ended, but an older one is open and hides the outcome.'],
} as const

interface Row {
  readonly message: Message
  readonly line: HTMLElement
  readonly box: HTMLInputElement
  below: HTMLElement | null
}

export class MessageTable {
  readonly element: HTMLElement
  readonly #topic: string
  readonly #signal: AbortSignal
  readonly #onChange: () => void
  readonly #body = element('tbody')
  readonly #all = element('input', { type: 'checkbox', 'aria-label': 'Choose all' })
  readonly #rows: Row[] = []

  /** `onChange` is called when the rows or the choice have changed. */
  constructor(topic: string, signal: AbortSignal, onChange: () => void) {
    this.#topic = topic
    this.#signal = signal
    this.#onChange = onChange
    const titles = COLUMNS.map((title, column) =>
      element('th', { scope: 'col', class: CLASSES[column]! }, column === 0 ? this.#all : null, title),
    )
    const head = element('thead', {}, element('tr', {}, ...titles))
    const table = element('table', { class: 'messages' }, element('caption', {}, 'Messages'), head, this.#body)
    table.addEventListener('change', ({ target }) => {
      if (target === this.#all) for (const { box } of this.#rows) box.checked = this.#all.checked
      this.#changed()
    })
    this.element = element('div', { class: 'wide' }, table)
  }

  get messages(): Message[] {
    return this.#rows.map(({ message }) => message)
  }

  get chosen(): Message[] {
    return this.#rows.filter(({ box }) => box.checked).map(({ message }) => message)
  }

  append(messages: readonly Message[]): void {
    const rows = messages.map((message) => this.#row(message))
    this.#rows.push(...rows)
    this.#body.append(...rows.map(({ line }) => line))
    this.#changed()
  }

  /** Drops the rows beyond `rowsMax`. */
  prepend(messages: readonly Message[], rowsMax: number): void {
    const rows = messages.map((message) => this.#row(message))
    this.#rows.unshift(...rows)
    this.#body.prepend(...rows.map(({ line }) => line))
    this.cut(rowsMax)
  }

  cut(rowsMax: number): void {
    for (const { line, below } of this.#rows.splice(rowsMax)) {
      line.remove()
      below?.remove()
    }
    this.#changed()
  }

  #changed(): void {
    const { length } = this.chosen
    this.#all.checked = length > 0 && length === this.#rows.length
    this.#all.indeterminate = length > 0 && !this.#all.checked
    this.#onChange()
  }

  #row(message: Message): Row {
    const { timestampMs, partition, offset, key, value, transaction } = message
    const box = element('input', {
      type: 'checkbox',
      'aria-label': `Choose offset ${offset} of partition ${partition}`,
    })
    const open = button(count(offset), () => this.#toggle(row, open), {
      'aria-expanded': 'false',
      title: 'Show the whole message',
    })
    const [words, title] = transaction === undefined ? [] : MARKS[transaction]
    const mark = words === undefined ? null : element('mark', { title: title! }, words)
    const cells = [[box, time(timestampMs)], [partition], [open], [short(key)], [mark, short(value)]]
    const line = element(
      'tr',
      { class: transaction ?? null },
      ...cells.map((children, column) => element('td', { class: CLASSES[column]! }, ...children)),
    )
    const row: Row = { message, line, box, below: null }
    return row
  }

  async #toggle(row: Row, open: HTMLButtonElement): Promise<void> {
    const isOpen = row.below !== null
    open.setAttribute('aria-expanded', String(!isOpen))
    row.below?.remove()
    row.below = null
    if (isOpen) return
    const cell = element('td', { colspan: String(COLUMNS.length) })
    row.below = element('tr', { class: 'whole' }, cell)
    row.line.after(row.below)
    const { partition, offset } = row.message
    try {
      fill(cell, whole(await get<Message>('message', { topic: this.#topic, partition, offset }, this.#signal)))
    } catch (error) {
      fill(cell, (error as Error).message)
    }
  }
}
