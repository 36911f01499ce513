// A schema that many subjects share is found without judging all of them.
import { expect, test } from 'vitest'
import type { Call } from '../../../src/services/registry/rest/call.ts'
import { schemaOf } from '../../../src/services/registry/rest/holders.ts'
import { State } from '../../../src/services/registry/state/state.ts'

const SUBJECT_COUNT = 5000
const state = new State()
for (let i = 0; i < SUBJECT_COUNT; i++) {
  const version = { subject: `t${i}-key`, version: 1 }
  state.apply({
    key: JSON.stringify({ keytype: 'SCHEMA', ...version, magic: 1 }),
    value: JSON.stringify({ ...version, id: 1, schema: '"string"' }),
  })
}

/** Resolves to the subject that the lookup has chosen, and the number of subjects that were judged for it. */
async function lookUp(subject: string, isVisible: (subject: string) => boolean): Promise<[string, number]> {
  let judgedCount = 0
  const visible = async (items: readonly { subject: string }[]) => {
    judgedCount += items.length
    return items.filter((each) => isVisible(each.subject))
  }
  const call = {
    state,
    request: { part: (name: string) => (name === 'id' ? '1' : null), subjectIn: () => subject },
    rights: { visible },
    store: { isLoaded: true, readToEnd: async () => undefined },
  }
  return [(await schemaOf(call as unknown as Call)).subject, judgedCount]
}

test('one visible subject settles a lookup, whether the request names one or not', async () => {
  expect(await lookUp('t4000-key', () => true)).toEqual(['t4000-key', 1])
  expect(await lookUp('', () => true)).toEqual(['t0-key', 1])
})

test('a caller who may not see the named subject gets the schema by another, or not at all', async () => {
  expect(await lookUp('t0-key', (subject) => subject === 't4999-key')).toEqual(['t4999-key', SUBJECT_COUNT + 1])
  await expect(lookUp('t0-key', () => false)).rejects.toThrow('needs Describe')
})
