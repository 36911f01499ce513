// The dialogs for changes, which need a session or the token. They only collect the values: the broker validates both.
import type { ConfigRow, ResetResponse } from '../responses.ts'
import { ApiError, change, type Values } from './api.ts'
import { type DialogOptions, openDialog } from './dialog.ts'
import { element, linkTo } from './dom.ts'
import { count, plural } from './format.ts'
import { table } from './table.ts'

const countOf = (text: string | undefined) => (text === undefined || text === '' ? null : Number(text))

export function createTopic(onDone: () => void): void {
  openDialog({
    title: 'Create a topic',
    fields: [
      { name: 'topic', text: 'Name', isRequired: true },
      { name: 'partitions', text: "Partitions (empty: the broker's default)", type: 'number' },
      { name: 'replicas', text: "Replication factor (empty: the broker's default)", type: 'number' },
    ],
    submitText: 'Create',
    async onDone({ topic = '', partitions, replicas }) {
      await change('create-topic', { topic, partitions: countOf(partitions), replicas: countOf(replicas) })
      onDone()
    },
  })
}

export function deleteTopic(topic: string): void {
  openDialog({
    title: `Delete ${topic}?`,
    text: 'All of its messages are deleted permanently.',
    fields: [{ name: 'typed', text: 'Type its name to confirm', isRequired: true }],
    submitText: 'Delete',
    isDangerous: true,
    async onDone({ typed }) {
      if (typed !== topic) throw new ApiError(400, 'That is not the name of the topic.')
      await change('delete-topic', { topic })
      location.hash = linkTo('topics')
    },
  })
}

export function alterConfig(topic: string, { name, value, source }: ConfigRow, onDone: () => void): void {
  openDialog({
    title: name,
    text: source === 'topic' ? 'Leave it empty to restore the default.' : `The default is ${value ?? ''}.`,
    fields: [{ name: 'value', text: 'Value', value: value ?? '' }],
    submitText: 'Alter',
    async onDone({ value: given }) {
      await change('alter-config', { topic, name, value: given === '' ? null : (given ?? null) })
      onDone()
    },
  })
}

export function resetOffsets(group: string, topics: readonly string[], onDone: () => void): void {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone
  openDialog({
    title: 'Reset offsets',
    text: 'The group must have no members. Nothing changes before you have seen the new offsets.',
    fields: [
      { name: 'topic', text: 'Topic', choices: topics },
      { name: 'partition', text: 'Partition (empty: all)', type: 'number' },
      { name: 'to', text: 'Reset to', choices: ['oldest', 'newest', 'offset', 'time'] },
      { name: 'offset', text: 'Offset', type: 'number', isRequired: true, isShown: ({ to }) => to === 'offset' },
      {
        name: 'time',
        text: `Time (${zone})`,
        type: 'datetime-local',
        isRequired: true,
        isShown: ({ to }) => to === 'time',
      },
    ],
    submitText: 'Preview',
    async onDone({ topic = '', partition, to = '', offset, time = '' }) {
      const position = to === 'time' ? new Date(time).getTime() : countOf(offset)
      const values = { group, topic, to, partition: countOf(partition), position }
      return previewOf(values, await change<ResetResponse>('reset-offsets', { ...values, dryRun: 'yes' }), onDone)
    },
  })
}

function previewOf(values: Values, { partitions }: ResetResponse, onDone: () => void): DialogOptions {
  const effectOf = ({ currentOffset, newOffset }: ResetResponse['partitions'][number]) => {
    if (currentOffset === null) return 'starts here'
    const distance = count(Math.abs(newOffset - currentOffset))
    return newOffset === currentOffset
      ? 'none'
      : newOffset > currentOffset
        ? `skips ${distance}`
        : `rereads ${distance}`
  }
  const shown = table(
    'New offsets',
    [
      { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
      { title: 'Committed', isNumber: true, cell: ({ currentOffset }) => count(currentOffset) },
      { title: 'New', isNumber: true, cell: ({ newOffset }) => count(newOffset) },
      { title: 'Effect', cell: effectOf },
    ],
    partitions,
  )
  const moving = values.to === 'newest' ? ' Records that arrive until you confirm are skipped too.' : ''
  return {
    title: `Reset ${plural(partitions.length, 'partition')} of ${values.topic}?`,
    text: `Nothing has changed yet.${moving}`,
    detail: element('div', { class: 'preview', tabindex: '0', role: 'region', 'aria-label': 'New offsets' }, shown),
    fields: [],
    submitText: 'Reset',
    isDangerous: true,
    async onDone() {
      await change('reset-offsets', values)
      onDone()
    },
  }
}
