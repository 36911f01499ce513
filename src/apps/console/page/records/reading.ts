// Fills the table: by a search, which repeats its request until it has a page of matches, or by a tail, which polls.
import type { Messages } from '../../records/responses.ts'
import { get, type Values } from '../api.ts'
import { button, element, fill, problemList } from '../dom.ts'
import { count, plural } from '../format.ts'
import { keepPolling, type ViewContext } from '../view.ts'
import type { MessageTable } from './message-table.ts'

const PAGE = 50
const ROWS_MAX = 2000
const TAIL_ROWS_MAX = 500
const TAIL_MS = 500
const PROBLEMS_MAX = 20

export interface Reading {
  /** Its signal is aborted when another reading replaces this one. */
  readonly context: ViewContext
  readonly query: Values
  readonly table: MessageTable
  /** It takes the state and the controls, above the table. */
  readonly bar: HTMLElement
  readonly below: HTMLElement
}

export function search({ context, query, table, bar, below }: Reading, endpoint = 'messages'): void {
  const state = element('span', { role: 'status' })
  const progress = element('progress', { value: '0', 'aria-label': 'Searched' })
  const problems = new Set<string>()
  const list = problemList()
  let running: AbortController | null = null
  let next: string | null = null
  let total = 0
  let remaining = 0
  let isFinished = false
  // One button cancels and continues, so that it keeps the keyboard's focus.
  const control = button('Cancel', () => (running === null ? run() : running.abort()))
  const more = button('More', () => running === null && run())
  const show = () => {
    const found = table.messages.length
    const isFiltered = query.text !== ''
    const none = problems.size === 0 ? 'No messages' : 'No messages could be read'
    const parts = [found === 0 && isFinished ? none : plural(found, 'message')]
    if (isFiltered && total > 0) parts.push(`${count(total - remaining)} of ${count(total)} searched`)
    if (found >= ROWS_MAX) parts.push('the page holds no more')
    fill(state, parts.join(' · '))
    fill(list, ...Array.from(problems, (problem) => element('li', {}, problem)).slice(0, PROBLEMS_MAX))
    if (total > 0) progress.value = 1 - remaining / total
    progress.hidden = !isFiltered || isFinished
    more.hidden = isFinished || found === 0 || found >= ROWS_MAX
    control.hidden = !isFiltered || isFinished || found >= ROWS_MAX
    control.textContent = running === null ? 'Continue' : 'Cancel'
  }
  const run = async () => {
    running = new AbortController()
    const signal = AbortSignal.any([context.signal, running.signal])
    const wanted = table.messages.length + PAGE
    try {
      while (!isFinished && table.messages.length < wanted) {
        show()
        const limit = wanted - table.messages.length
        const found = await get<Messages>(endpoint, { ...query, limit, at: next }, signal)
        signal.throwIfAborted()
        // Producers and retention change the total while the search runs.
        total += found.covered + found.remaining - remaining
        remaining = found.remaining
        next = found.next
        isFinished = next === null
        for (const problem of found.problems) problems.add(problem)
        table.append(found.messages)
      }
      context.showError(null)
    } catch (error) {
      if (!signal.aborted) context.showError(error)
    }
    running = null
    show()
  }
  fill(bar, state, progress, control, list)
  fill(below, more)
  run()
}

export function tail({ context, query, table, bar, below }: Reading): void {
  const state = element('span', { role: 'status' })
  // A screen reader would announce these numbers without end, so they are not in the status.
  const numbers = element('span')
  const list = problemList()
  let running: AbortController | null = null
  let next: string | null = null
  let received = 0
  let skipped = 0
  const poll = async (signal: AbortSignal) => {
    const found = await get<Messages>('tail', { ...query, at: next }, signal)
    signal.throwIfAborted()
    next = found.next
    received += found.messages.length
    skipped += found.remaining
    table.prepend(found.messages, TAIL_ROWS_MAX)
    const parts = [plural(received, 'new message')]
    if (skipped > 0) parts.push(`${count(skipped)} skipped to keep up`)
    if (found.leftOut > 0) parts.push(`${plural(found.leftOut, 'partition')} left out: choose one`)
    fill(numbers, parts.join(' · '))
    fill(list, ...found.problems.map((problem) => element('li', {}, problem)))
  }
  const toggle = () => {
    running?.abort()
    running = running === null ? new AbortController() : null
    fill(state, running === null ? 'Paused' : 'Live')
    control.textContent = running === null ? 'Resume' : 'Pause'
    if (running === null) return
    const signal = AbortSignal.any([context.signal, running.signal])
    // A tab that comes back into view polls at once, and two requests with one cursor would show their messages twice.
    let polling: Promise<void> | null = null
    keepPolling({ ...context, signal }, TAIL_MS, () => {
      polling ??= poll(signal).finally(() => {
        polling = null
      })
      return polling
    })
  }
  const control = button('Pause', toggle)
  fill(bar, state, numbers, control, list)
  fill(below)
  toggle()
}
