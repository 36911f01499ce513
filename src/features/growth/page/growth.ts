// Grows a topic with its keys in order, and shows which groups wait for which parents.

import { change, get, type Values } from '../../../apps/console/page/api.ts'
import { type DialogOptions, openDialog } from '../../../apps/console/page/dialog.ts'
import { button, element, fill, linkTo, problemList } from '../../../apps/console/page/dom.ts'
import { count, NONE, UNKNOWN } from '../../../apps/console/page/format.ts'
import { type Column, table } from '../../../apps/console/page/table.ts'
import { keepPolling, type ViewContext } from '../../../apps/console/page/view.ts'
import type { ParentWait } from '../../../client/admin/parent-wait.ts'
import type { GrowthPlanResponse, GrowthResponse } from '../console/responses.ts'

const POLL_MS = 5000
const DETECTED = 'as the last records show'

export function showGrowth(context: ViewContext, section: HTMLElement, topic: string, onGrown: () => void): void {
  const { signal } = context
  const onDone = () => {
    onGrown()
    pollNow()
  }
  const grow = button('Grow', () => growTopic(topic, onDone))
  const state = element('div')
  fill(section, state, element('p', {}, grow))

  const pollNow = keepPolling(context, POLL_MS, async () => {
    const { hash, counts, waits, releasedGroups, problems } = await get<GrowthResponse>('growth', { topic }, signal)
    if (hash === null) {
      fill(state, element('p', { class: 'quiet' }, "A growth multiplies the partitions, and keeps each key's order."))
      return
    }
    const holdAgain = (group: string) => button('Hold again', () => holdGroup(topic, group, () => pollNow()))
    fill(
      state,
      element('p', {}, `It has grown from ${counts.join(' to ')} partitions. Keys are placed by ${hash}.`),
      problemList(problems),
      waits.length === 0
        ? element('p', { class: 'quiet' }, 'No group waits for a parent.')
        : waitTable(waits, 'group', () => pollNow()),
      ...releasedGroups.map((group) => element('p', {}, `${group} is released, and gets no order. `, holdAgain(group))),
    )
  })
}

/** `first` names the column that the rows differ in. */
export function waitTable(waits: readonly ParentWait[], first: 'group' | 'topic', onReleased: () => void): HTMLElement {
  const columns: Column<ParentWait>[] = [
    {
      title: first === 'group' ? 'Group' : 'Topic',
      cell: (wait) => element('a', { href: linkTo(first, { name: wait[first] }) }, wait[first]),
    },
    { title: 'Held partitions', cell: ({ partitions }) => partitions.join(', ') },
    { title: 'Parent', isNumber: true, cell: ({ parent }) => parent },
    { title: 'Committed offset', isNumber: true, isMinor: true, cell: ({ offset }) => count(offset) },
    { title: 'Cut', isNumber: true, isMinor: true, cell: ({ cut }) => count(cut, 'not yet') },
    { title: 'Behind', isNumber: true, cell: ({ cut, behind }) => (cut === null ? NONE : count(behind, UNKNOWN)) },
    { title: 'Action', cell: (wait) => button('Release', () => releaseGroup(wait, onReleased)) },
  ]
  return table('Waits for parents', columns, waits)
}

function growTopic(topic: string, onDone: () => void): void {
  openDialog({
    title: `Grow ${topic}`,
    text: 'Nothing changes before you have seen who gets the order.',
    fields: [
      { name: 'times', text: 'Multiply the partitions by', type: 'number', value: '2', isRequired: true },
      { name: 'hash', text: "The producers' hash", choices: [DETECTED, 'murmur2', 'crc32', 'fnv1a'] },
    ],
    submitText: 'Preview',
    async onDone({ times, hash = DETECTED }) {
      const values = { topic, times: Number(times), hash: hash === DETECTED ? null : hash }
      return previewOf(values, await change<GrowthPlanResponse>('grow-topic', { ...values, dryRun: 'yes' }), onDone)
    },
  })
}

function previewOf(values: Values, plan: GrowthPlanResponse, onDone: () => void): DialogOptions {
  const { topic, from, to, hash, sampledKeys, producers, heldGroups, unheldReaders, warnings } = plan
  const lines = [
    `The hash is ${hash}, and ${count(sampledKeys)} keys were sampled.`,
    ...(plan.isCompacted ? ['The new partitions get the records of their keys, and the old ones drop them.'] : []),
    ...producers.map((producer) => `Producer: ${producer}`),
    ...heldGroups.map((group) => `In order: group ${group}`),
  ]
  const detail = element(
    'div',
    { class: 'preview', tabindex: '0', role: 'region', 'aria-label': 'Producers and readers' },
    element('ul', {}, ...lines.map((line) => element('li', {}, line))),
    problemList([...unheldReaders.map(({ reader, reason }) => `NOT in order: ${reader}: ${reason}`), ...warnings]),
  )
  return {
    title: `Grow ${topic} from ${from} to ${to} partitions?`,
    text: 'Nothing has changed yet. A topic cannot shrink again.',
    detail,
    fields: [],
    submitText: 'Grow',
    isDangerous: true,
    async onDone() {
      await change('grow-topic', { ...values, hash, from })
      onDone()
    },
  }
}

function releaseGroup({ topic, group }: ParentWait, onDone: () => void): void {
  openDialog({
    title: `Release ${group}?`,
    text: `It gets all partitions of ${topic} now, and may read a key's records out of order.`,
    fields: [],
    submitText: 'Release',
    isDangerous: true,
    async onDone() {
      await change('release-group', { topic, group })
      onDone()
    },
  })
}

function holdGroup(topic: string, group: string, onDone: () => void): void {
  openDialog({
    title: `Hold ${group} again?`,
    text: `It reads ${topic} in order from its next rebalance on.`,
    fields: [],
    submitText: 'Hold',
    async onDone() {
      await change('hold-group', { topic, group })
      onDone()
    },
  })
}
