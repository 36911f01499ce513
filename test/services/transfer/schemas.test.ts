import { expect, test } from 'vitest'
import { readSchemasAt } from '../../../src/services/transfer/schemas.ts'

test('known schemas are dropped when the log start has passed their end', async () => {
  const known = { topicId: 'schemas', endOffset: 3, records: [{ key: 'a', value: 'b' }] }
  const failToFetch = () => Promise.reject(new Error('the offset is out of range'))
  const read = await readSchemasAt(failToFetch, { topicId: 'schemas', start: 5, end: 5 }, known)
  expect(read).toEqual({ topicId: 'schemas', endOffset: 5, records: [] })
})
