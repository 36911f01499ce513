// The jobs of one share group: those that wait, that workers hold, that are delayed, and that are dead. A
// consumer group has only the last list.
import type { JobKind, JobRow, Jobs } from '../queues/responses.ts'
import type { Message, Written } from '../records/responses.ts'
import { change, get } from './api.ts'
import { openDialog } from './dialog.ts'
import { button, element, fill, linkTo, problemList, tabs } from './dom.ts'
import { count, NONE, time } from './format.ts'
import { short, whole } from './records/message.ts'
import { type Column, table } from './table.ts'
import { keepPolling, loadOnce, type ViewContext } from './view.ts'

const POLL_MS = 5000
const TITLES: Readonly<Record<JobKind, string>> = {
  waiting: 'Waiting',
  active: 'Active',
  delayed: 'Delayed',
  dead: 'Dead',
}

export function showJobs(context: ViewContext): void {
  const { main, signal, values } = context
  const name = values.get('name') ?? ''
  const tab = values.get('tab') ?? ''
  const isConsumerGroup = tab === 'letters'
  const kind = isConsumerGroup ? 'dead' : Object.hasOwn(TITLES, tab) ? (tab as JobKind) : 'waiting'
  const at = values.get('at') ?? ''
  const status = element('p', { role: 'status' })
  const list = element('section')
  const detail = element('section', { class: 'whole' })
  fill(
    main,
    element('p', { class: 'trail' }, element('a', { href: linkTo('group', { name }) }, name)),
    element('h1', {}, `${isConsumerGroup ? 'Dead letters' : 'Jobs'} of ${name}`),
    isConsumerGroup ? null : tabs('jobs', { name }, TITLES, kind),
    status,
    list,
    detail,
  )

  const open = (job: JobRow) =>
    loadOnce(context, async () => {
      const { topic, message: shown } = job.original ?? job
      const { partition, offset } = shown
      const message = await get<Message>('message', { topic, partition, offset }, signal)
      fill(detail, element('h2', {}, `${topic}-${partition}, offset ${count(offset)}`), whole(message))
      detail.scrollIntoView({ block: 'nearest' })
    })
  const onRetried = ({ offset }: Written) => {
    fill(status, `The job is queued again, at offset ${count(offset)}.`)
    pollNow()
  }
  const retryColumn: Column<JobRow> = {
    title: 'Action',
    cell: (job) => button('Retry', () => retry(name, job, onRetried), { class: 'word' }),
  }
  const columns = [...columnsOf(kind, open), ...(kind === 'dead' ? [retryColumn] : [])]

  const pollNow = keepPolling(context, POLL_MS, async () => {
    const { jobs, next, problems } = await get<Jobs>('jobs', { group: name, kind, at }, signal)
    const none = next === null && at === '' && problems.length === 0 ? `No job is ${kind}.` : 'This page has no jobs.'
    fill(
      list,
      problemList(problems),
      jobs.length === 0 ? element('p', { class: 'quiet' }, none) : table(`${TITLES[kind]} jobs`, columns, jobs),
      element(
        'div',
        { class: 'pager' },
        at === '' ? null : element('a', { href: linkTo('jobs', { name, tab: tab || kind }) }, 'First page'),
        next === null
          ? null
          : element('a', { href: linkTo('jobs', { name, tab: tab || kind, at: next }) }, 'Next page'),
      ),
    )
  })
}

function columnsOf(kind: JobKind, open: (job: JobRow) => void): Column<JobRow>[] {
  const placeOf = ({ topic, message, origin }: JobRow) =>
    origin ?? `${topic}-${message.partition}, offset ${count(message.offset)}`
  const timeColumn: Column<JobRow> =
    kind === 'delayed'
      ? { title: 'Due', cell: ({ dueMs }) => time(dueMs!) }
      : {
          title: kind === 'dead' ? 'Given up' : 'Sent',
          isMinor: true,
          cell: ({ message }) => time(message.timestampMs),
        }
  return [
    { title: 'Job', cell: (job) => button(placeOf(job), () => open(job), { title: 'Show the whole message' }) },
    timeColumn,
    { title: 'Key', isMinor: true, cell: keyOf },
    { title: 'Value', cell: (job) => fieldOf(job, 'value') },
    { title: 'Deliveries', isNumber: true, cell: ({ deliveryCount }) => count(deliveryCount) },
    { title: 'Last error', cell: ({ error }) => error ?? NONE },
  ]
}

function fieldOf({ message, original }: JobRow, name: 'key' | 'value') {
  if (original === null) return element('span', { class: 'quiet' }, 'not in the letter')
  return short((original?.message ?? message)[name])
}

function keyOf(job: JobRow): HTMLElement {
  const mark = job.isBlocked
    ? element('mark', { title: 'An earlier job with this key is not settled.' }, 'in line')
    : null
  return element('span', {}, mark, fieldOf(job, 'key'))
}

function retry(group: string, { message: { partition, offset }, origin }: JobRow, onDone: (written: Written) => void) {
  openDialog({
    title: 'Retry the job?',
    text: `The job of ${origin} is appended to that partition again. Every group of its topic gets it as a new record.`,
    fields: [],
    submitText: 'Retry',
    onDone: async () => onDone(await change<Written>('retry-job', { group, partition, offset })),
  })
}
