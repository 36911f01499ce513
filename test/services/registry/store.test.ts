// The registry appends nothing that it could not read again.
import { expect, test } from 'vitest'
import { subjectRecord } from '../../../src/services/registry/state/records.ts'
import { Store } from '../../../src/services/registry/store.ts'

const GOOD = subjectRecord('MODE', 's', { mode: 'READONLY' })

test.each([
  ['JSON that is too deep', { ...GOOD, value: `${'{"a":'.repeat(1000)}1${'}'.repeat(1000)}` }],
  ['a version without its schema', { key: '{"keytype":"SCHEMA","subject":"s","version":1}', value: '{"id":1}' }],
  ['text that UTF-8 cannot hold', { ...GOOD, value: '{"mode":"\ud800"}' }],
])('a change with %s is refused whole', async (_, bad) => {
  const appended: unknown[] = []
  const appendAt = async (_end: number, records: unknown) => Promise.reject(new Error(`${appended.push(records)}`))
  const store = new Store(
    { appendAt } as never,
    () => {},
    async () => null,
  )
  await expect(
    store.write(
      () => ({ records: [GOOD, bad], result: null }),
      async () => {},
    ),
  ).rejects.toThrow('could not read it')
  expect(appended).toEqual([])
})
