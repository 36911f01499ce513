// The records of `_schemas`, and the state that they add up to.
import { expect, test } from 'vitest'
import { type Decision, deleteSubject, deleteVersion, setConfig } from '../../../src/services/registry/state/changes.ts'
import { RegistryError } from '../../../src/services/registry/state/errors.ts'
import type { StoredRecord } from '../../../src/services/registry/state/records.ts'
import { State } from '../../../src/services/registry/state/state.ts'
import { Subjects } from '../../../src/services/registry/state/subjects.ts'
import { Random } from '../../kit/random.ts'
import { numbered, record } from './rest.ts'

const stored = (key: object, value: object) => ({ key: JSON.stringify(key), value: JSON.stringify(value) })
const schemaOf = (subject: string, version: number, id: number, schema: string) =>
  stored({ subject, version, magic: 1, keytype: 'SCHEMA' }, { subject, version, id, schema, deleted: false })

function replay(records: readonly StoredRecord[] = []) {
  const state = new State()
  const log = [...records]
  const skipped = log.filter((each) => !state.apply(each))
  const subjects = new Subjects(state, 'BACKWARD')
  const commit = <Result>({ records, result }: Decision<Result>) => {
    for (const each of records) state.apply(each)
    log.push(...records)
    return result
  }
  const register = (subject: string, schema: string) =>
    commit(subjects.register({ subject, schema, schemaType: 'AVRO', references: [], normalize: false }))
  const outline = () => [
    state.bySubject
      .keys()
      .sort()
      .map((each) => state.bySubject.of(each)),
    state.configs,
    state.contexts,
    state.highestId,
  ]
  return { state, log, skipped, commit, register, outline }
}

/** Compacts the records before `end`, tombstones included. */
function compacted(log: readonly StoredRecord[], end = log.length): StoredRecord[] {
  const last = new Map(log.slice(0, end).map(({ key }, i) => [key, i]))
  return log.filter(({ key, value }, i) => i >= end || (last.get(key) === i && value !== null))
}

test("records have Confluent's keys and values", () => {
  const { state, log, register, commit } = replay()
  register('s', '"int"')
  commit(setConfig(state, null, { compatibility: 'full' }))
  commit(deleteSubject(state, 's', false))
  commit(deleteSubject(state, 's', true))
  expect(log.slice(0, 5).map(({ key, value }) => `${key} ${value?.replace(/"guid":".*?",/, '')}`)).toEqual([
    '{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} {"subject":"s","version":1,"id":1,"schema":"\\"int\\"","deleted":false}',
    '{"keytype":"CONFIG","subject":null,"magic":0} {"compatibilityLevel":"FULL"}',
    '{"keytype":"DELETE_SUBJECT","subject":"s","magic":0} {"subject":"s","version":1}',
    '{"magic":0,"keytype":"NOOP"} {"id":1}',
    '{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} undefined',
  ])
})

test("another registry's records load with their ids, also where today's checks would refuse them", () => {
  const lax = record([{ name: 'a-b', type: { type: 'int' }, default: null }])
  const broken = [
    { key: '{', value: '{}' },
    stored({ keytype: 'SCHEMA', subject: 'x', version: 1 }, {}),
    stored({ keytype: 'CONTEXT' }, {}),
  ]
  const { state, skipped, register } = replay([
    ...[{ key: '{"keytype":"NOOP","magic":0}', value: null }, stored({ keytype: 'UNKNOWN' }, {}), ...broken],
    ...[schemaOf('s', 3, 40, lax), schemaOf('garbage', 1, 41, '{'), schemaOf('cleared', 1, 42, '"int"')],
    stored({ keytype: 'DELETE_SUBJECT', subject: 'cleared', magic: 0 }, { version: 1 }),
    stored({ keytype: 'CLEAR_SUBJECT', subject: 'cleared', magic: 0 }, {}),
  ])
  expect([skipped, state.bySubject.keys()]).toEqual([broken, ['s', 'garbage']])
  expect(register('s', lax)).toMatchObject({ id: 40, version: 3 })
  expect(register('s', numbered(1))).toMatchObject({ id: 43, version: 4 })
  expect(() => register('garbage', '"int"')).toThrow('The stored version 1 is invalid')
})

test('any compaction leaves the same state, also of keys in another spelling, and no id is given twice', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = new Random(seed)
    const { state, log, commit, register, outline } = replay([schemaOf('a', 1, 7, numbered(0))])
    const given = new Map([[7, numbered(0)]])
    for (let step = 0; step < 60; step++) {
      const subject = random.oneOf(['a', ':.team:a'])
      const action = random.below(7)
      try {
        if (action === 0) commit(deleteSubject(state, subject, random.chance(2)))
        else if (action === 1) commit(setConfig(state, subject, { compatibility: 'FULL' }))
        else if (action < 5) commit(deleteVersion(state, subject, random.oneOf([-1, 1, 2]), random.chance(2)))
        else {
          const { id, schema } = register(subject, numbered(random.below(5)))
          expect(given.get(id) ?? schema, `seed ${seed}`).toBe(schema)
          given.set(id, schema)
        }
      } catch (error) {
        if (!(error instanceof RegistryError)) throw error
      }
      expect(replay(compacted(log, random.below(log.length + 1))).outline(), `seed ${seed}`).toEqual(outline())
    }
  }
})

test('what a version inherits does not add up without end', () => {
  const { state, commit, register } = replay()
  const addVersion = (number: number) => {
    const overrideMetadata = { properties: { [`key-${number}`]: 'x'.repeat(60_000) } }
    commit(setConfig(state, 's', { overrideMetadata }))
    return register('s', numbered(number)).version
  }
  expect([1, 2, 3, 4].map(addVersion)).toEqual([1, 2, 3, 4])
  expect(() => addVersion(5)).toThrow('"metadata" would have more than 262144 characters with what it inherits')
})
