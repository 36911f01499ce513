// The view of one group: its consumer lag over time, its committed offsets, its members, and its rebalances.

import { memberName } from '../../../client/admin/rebalances.ts'
import type { GroupResponse } from '../responses.ts'
import { get, isDenied } from './api.ts'
import { resetOffsets } from './changes.ts'
import { button, element, fill, linkTo, problemList } from './dom.ts'
import { PAGE_FEATURES } from './features.ts'
import { count, NONE, plural, rounded, UNKNOWN } from './format.ts'
import { Plot } from './plot.ts'
import { Samples } from './samples.ts'
import { type Column, table } from './table.ts'
import { filterNote, keepPolling, type ViewContext } from './view.ts'

const POLL_MS = 5000
const GROUPS_MAX = 20

/** The samples of the most recently viewed groups, by name. */
const seen = new Map<string, Samples<GroupResponse>>()

export function showGroup(context: ViewContext): void {
  const { main, signal, values } = context
  const name = values.get('name') ?? ''
  const samples = samplesOf(name)
  const state = element('div')
  const lag = new Plot()
  const rates = new Plot()
  const offsets = element('section')
  const members = element('section')
  const rebalances = element('section')
  const reset = button('Reset offsets', () => resetOffsets(name, topicsOf(samples), () => pollNow()), {
    // The dialog lists the group's topics, which come with the first sample.
    disabled: samples.timesMs.length === 0,
  })
  fill(
    main,
    element('p', { class: 'trail' }, element('a', { href: linkTo('groups') }, 'Groups')),
    element('div', { class: 'title' }, element('h1', {}, name), reset),
    filterNote(context, 'topics'),
    state,
    element('div', { class: 'plots' }, lag.element, rates.element),
    offsets,
    members,
    rebalances,
  )
  const pollNow = keepPolling(context, POLL_MS, async () => {
    const group = await get<GroupResponse>('group', { group: name }, signal).catch((error) => {
      if (isDenied(error)) for (const part of [state, offsets, members, rebalances]) fill(part)
      else fill(state, element('p', { class: 'ill' }, 'The lag is unknown. The values below are out of date.'))
      throw error
    })
    if (signal.aborted) return
    samples.add(group)
    reset.disabled = false
    const behind = group.lag === null ? `lag ${UNKNOWN}` : `${plural(group.lag, 'record')} behind`
    const parts = [
      ...(group.isShareGroup ? ['Share group'] : []),
      group.state,
      plural(group.memberCount, 'member'),
      behind,
    ]
    fill(
      state,
      element('p', { class: 'quiet' }, parts.join(' · ')),
      group.isShareGroup
        ? element('p', {}, element('a', { href: linkTo('jobs', { name }) }, 'Show its jobs'))
        : element('p', {}, element('a', { href: linkTo('jobs', { name, tab: 'letters' }) }, 'Show its dead letters')),
      problemList([...group.problems, ...group.dataLoss]),
      ...PAGE_FEATURES.flatMap((feature) => feature.groupParts?.(group, () => pollNow()) ?? []),
    )
    const { timesMs } = samples
    lag.draw({
      title: 'Consumer lag',
      timesMs,
      format: rounded,
      lines: [{ name: 'records', valueAt: (sample) => samples.at(sample)?.lag ?? null }],
    })
    // A partition that joins the sums would look like a burst of records.
    const rateAt = (sample: number, countOf: (sample: GroupResponse) => number | null) =>
      samples.at(sample)?.offsetCount === samples.at(sample - 1)?.offsetCount ? samples.rateAt(sample, countOf) : null
    rates.draw({
      title: 'Records',
      timesMs,
      format: (value) => `${rounded(value)}/s`,
      lines: [
        { name: 'produced', valueAt: (sample) => rateAt(sample, ({ written }) => written) },
        {
          name: group.isShareGroup ? 'settled' : 'committed',
          valueAt: (sample) => rateAt(sample, ({ committed }) => committed),
        },
      ],
    })
    drawOffsets(offsets, group)
    drawMembers(members, group)
    drawRebalances(rebalances, group)
  })
}

function samplesOf(name: string): Samples<GroupResponse> {
  const samples = seen.get(name) ?? new Samples<GroupResponse>()
  seen.delete(name)
  seen.set(name, samples)
  for (const oldest of seen.keys()) if (seen.size > GROUPS_MAX) seen.delete(oldest)
  return samples
}

function topicsOf(samples: Samples<GroupResponse>): string[] {
  const last = samples.at(samples.timesMs.length - 1)
  return [...new Set(last?.offsets.map(({ topic }) => topic))].sort()
}

function drawOffsets(section: HTMLElement, { offsets, offsetCount, isShareGroup }: GroupResponse): void {
  type Row = (typeof offsets)[number]
  const left = offsetCount - offsets.length
  const counted = (title: string, name: keyof NonNullable<Row['records']>): Column<Row> => ({
    title,
    isNumber: true,
    isMinor: name !== 'inFlight',
    cell: ({ records }) => count(records![name], UNKNOWN),
  })
  const lastColumns: Column<Row>[] = isShareGroup
    ? [
        counted('In flight', 'inFlight'),
        counted('Waiting', 'waiting'),
        counted('Redeliveries', 'redeliveries'),
        counted('Dead letters', 'deadLetters'),
      ]
    : [{ title: 'Client ID', isMinor: true, cell: ({ clientId }) => clientId ?? NONE }]
  fill(
    section,
    element('h2', {}, left > 0 ? `Partitions: the ${count(offsets.length)} furthest behind` : 'Partitions'),
    table(
      'Partitions',
      [
        { title: 'Topic', cell: ({ topic }) => element('a', { href: linkTo('topic', { name: topic }) }, topic) },
        { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
        {
          title: isShareGroup ? 'Start offset' : 'Committed offset',
          isNumber: true,
          isMinor: true,
          cell: ({ currentOffset }) => count(currentOffset),
        },
        {
          title: 'End offset',
          isNumber: true,
          isMinor: true,
          cell: ({ logEndOffset }) => count(logEndOffset, UNKNOWN),
        },
        {
          title: 'Lag',
          isNumber: true,
          cell: ({ lag, logEndOffset }) => (logEndOffset === null ? UNKNOWN : count(lag)),
        },
        ...lastColumns,
      ],
      offsets,
    ),
  )
}

function drawMembers(section: HTMLElement, { members, memberCount }: GroupResponse): void {
  const left = memberCount - members.length
  fill(
    section,
    element('h2', {}, left > 0 ? `Members: the first ${count(members.length)}` : 'Members'),
    members.length === 0
      ? element('p', { class: 'quiet' }, 'The group has no members.')
      : table(
          'Members',
          [
            { title: 'Client ID', cell: ({ clientId }) => clientId },
            { title: 'Host', cell: ({ host }) => host },
            { title: 'Partitions', isNumber: true, cell: ({ partitions }) => count(partitions) },
            { title: 'Instance ID', isMinor: true, cell: ({ instanceId }) => instanceId ?? NONE },
            { title: 'Member ID', isMinor: true, cell: ({ memberId }) => memberId },
          ],
          members,
        ),
  )
}

function drawRebalances(section: HTMLElement, { rebalances }: GroupResponse): void {
  type Member = NonNullable<typeof rebalances>[number]['member']
  const nameOf = (member: Member) => (member === null ? NONE : memberName(member))
  const none =
    rebalances === null
      ? "The group's coordinator keeps no history."
      : 'The group has not rebalanced since its coordinator took it over.'
  fill(
    section,
    element('h2', {}, 'Rebalances'),
    rebalances === null || rebalances.length === 0
      ? element('p', { class: 'quiet' }, none)
      : table(
          'Rebalances',
          [
            { title: 'Started', cell: ({ startedAt }) => startedAt },
            { title: 'Member', cell: ({ member }) => nameOf(member) },
            { title: 'Cause', cell: ({ reason }) => reason },
            {
              title: 'Milliseconds',
              isNumber: true,
              cell: ({ epoch, durationMs }) => (epoch === null ? 'in progress' : count(durationMs)),
            },
            {
              title: 'Partitions moved',
              isNumber: true,
              isMinor: true,
              cell: ({ movedPartitions }) => count(movedPartitions, UNKNOWN),
            },
            { title: 'Slowest member', isMinor: true, cell: ({ slowestMember }) => nameOf(slowestMember) },
          ],
          rebalances,
        ),
  )
}
