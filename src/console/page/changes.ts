// The dialogs for changes, which need a session or the token. They only collect the values: the broker validates both.
import type { ConfigRow } from '../responses.ts'
import { change } from './api.ts'
import { openDialog } from './dialog.ts'
import { linkTo } from './dom.ts'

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
      if (typed !== topic) return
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

export function resetOffsets(group: string, topics: readonly string[]): void {
  openDialog({
    title: 'Reset offsets',
    text: 'This sets the committed offsets of the group, which must have no members.',
    fields: [
      { name: 'topic', text: 'Topic', choices: topics },
      { name: 'partition', text: 'Partition (empty: all)', type: 'number' },
      { name: 'to', text: 'To', choices: ['oldest', 'newest', 'offset'] },
      { name: 'position', text: 'Offset (only with "offset")', type: 'number' },
    ],
    submitText: 'Reset',
    isDangerous: true,
    async onDone({ topic = '', partition, to = '', position }) {
      await change('reset-offsets', { group, topic, to, partition: countOf(partition), position: countOf(position) })
    },
  })
}
