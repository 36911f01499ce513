// One definition reads, lists and removes its hidden configs, and leaves all others alone.
import { expect, test } from 'vitest'
import type { ConfigRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { INTEGER, separated, TEXT, TypedState, WORD } from '../../../src/cluster/metadata/typed-state.ts'
import { hiddenRecord } from './records.ts'

const MARK = new TypedState({
  name: 'millrace.test.<topicId>.mark.<partition>.<group>',
  key: { topicId: WORD, partition: INTEGER, group: TEXT },
  value: separated(':', INTEGER),
  goesWithTopic: true,
})
const KEY = { topicId: 'a', partition: 3, group: 'g.mark.1.\n' }

function imageWith(...records: ConfigRecord[]): MetadataImage {
  const image = new MetadataImage()
  image.apply({ offset: records.length, epoch: 1, records })
  return image
}

test('an entry is one config of the hidden broker, whose name gives its key back', () => {
  const record = MARK.record(KEY, [7, -1])
  expect(record).toEqual(hiddenRecord('millrace.test.a.mark.3.g.mark.1.\n', '7:-1'))
  const image = imageWith(record, hiddenRecord('millrace.test.a.mark.x.g', '1'), hiddenRecord('millrace.test.a', '1'))
  expect(MARK.keys(image)).toEqual([KEY])
  expect([MARK.get(image, KEY), MARK.get(image, { ...KEY, partition: 4 })]).toEqual([[7, -1], null])
})

test('a malformed value counts as missing, and can be removed', () => {
  const image = imageWith(hiddenRecord(MARK.nameOf(KEY), '7:x'))
  expect(MARK.get(image, KEY)).toBeNull()
  expect(MARK.changes(image, KEY, null)).toEqual([MARK.record(KEY, null)])
})

test('a value that is stored already needs no record', () => {
  const image = imageWith(MARK.record(KEY, [1]))
  expect([MARK.changes(image, KEY, [1]), MARK.changes(image, KEY, [2])]).toEqual([[], [MARK.record(KEY, [2])]])
})

test('only the state that is defined so goes with its topic', () => {
  const staying = new TypedState({ name: 'millrace.test.<topicId>', key: { topicId: WORD }, value: TEXT })
  const image = imageWith(MARK.record(KEY, [1]), MARK.record({ ...KEY, topicId: 'b' }, [1]), staying.record(KEY, ''))
  expect(MARK.removalsFor(image, new Set(['a']))).toEqual([{ topicId: 'a', record: MARK.record(KEY, null) }])
  expect(staying.removalsFor(image, new Set(['a']))).toEqual([])
})
