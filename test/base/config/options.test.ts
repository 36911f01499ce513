// Tests the library's options: a typo is reported, not ignored.
import { runInNewContext } from 'node:vm'
import { describe, expect, test } from 'vitest'
import { checkOptions, checkValueless } from '../../../src/base/config/options.ts'

const check = (given: unknown) =>
  checkOptions('start', given, { memory: ['boolean'], shards: ['number', 'string'], signal: null })

test.each([
  [{ memry: true }, 'start has no option memry: did you mean memory?'],
  [{ colour: 'red' }, 'start has no option colour: it has memory, shards, signal'],
  [{ toString: 1 }, 'start has no option toString'],
  [{ memory: 'false' }, 'start: memory is a string, not a boolean'],
  [{ shards: null }, 'start: shards is null, not a number or a string'],
  ['memory', 'start takes an object with memory, shards, signal, not a string'],
  [null, 'not null'],
  [new Map([['memory', true]]), 'not a Map'],
  [Promise.resolve({ memory: true }), 'not a Promise'],
])('options %j are refused', (given, words) => {
  expect(() => check(given)).toThrow(TypeError)
  expect(() => check(given)).toThrow(words)
})

test.each([
  {},
  { memory: true, shards: '2', signal: 7 },
  { memory: undefined, memry: undefined },
  Object.create(null),
  runInNewContext('({ memory: false })'),
])('options %j are taken', (given) => expect(() => check(given)).not.toThrow())

test('where a third party adds options, only typos are rejected', () => {
  const start = (given: object) => checkOptions('start', given, { topic: ['string'] }, true)
  expect(() => start({ topic: 't', $context: {}, pinoWillSendConfig: false })).not.toThrow()
  expect(() => start({ topik: 't' })).toThrow('did you mean topic?')
})

describe('a record without a value', () => {
  const checkRecord = (given: unknown) => checkValueless('a record', given, ['key', 'value'])

  test.each([
    ['text', 'not a string'],
    [Buffer.from('text'), 'not a Buffer'],
    [runInNewContext('new Uint8Array(3)'), 'not a Uint8Array'],
    [['text'], 'not an Array'],
    [new ArrayBuffer(3), 'not an ArrayBuffer'],
    [Promise.resolve({ value: 'late' }), 'not a Promise'],
    [undefined, 'not undefined'],
    [{ val: 'text' }, 'a record is an object with key, value, but this one has val and no value'],
    [{ key: 'k', Value: 'text' }, 'this one has Value and no value'],
  ])('%j is none', (given, words) => {
    expect(() => checkRecord(given)).toThrow(TypeError)
    expect(() => checkRecord(given)).toThrow(words)
  })

  class Deletion {
    readonly #key = 'k'
    get key() {
      return this.#key
    }
  }
  test.each([{}, { key: 'k' }, { value: undefined, offset: 3 }, new Deletion(), runInNewContext('({ key: "k" })')])(
    '%j deletes, or is empty',
    (given) => expect(() => checkRecord(given)).not.toThrow(),
  )
})

test('ssl is taken for tls, and not for sasl', () => {
  expect(() => checkOptions('connect', { ssl: true }, { sasl: null, tls: null })).toThrow('did you mean tls?')
})
