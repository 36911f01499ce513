// How `consume` lends its one buffer to an output that takes its time.
import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { RecordOutput } from '../../../../src/apps/cli/records/record-output.ts'
import type { RecordStreams } from '../../../../src/apps/cli/terminal.ts'
import { until } from '../../../kit/until.ts'

const LONG = 'x'.repeat(300 << 10)

function outputTo(write: (bytes: Buffer, done: () => void) => void): RecordOutput {
  const output = new Writable({ write: (bytes, _encoding, done) => write(bytes, done) })
  return new RecordOutput({}, { output, isShown: false } as RecordStreams, () => undefined)
}

function recordsOf(...values: string[]) {
  return values.map((value, offset) => ({ offset, timestampMs: 0, key: null, value: Buffer.from(value), headers: [] }))
}

test('records that are taken at once are printed in order, though the output reads its bytes late', async () => {
  let written = ''
  const output = outputTo((bytes, done) =>
    setImmediate(() => {
      written += bytes
      done()
    }),
  )
  const takes = [output.take('t', 0, recordsOf(LONG, 'a')), output.take('t', 1, recordsOf('b'))]
  expect(await Promise.all(takes)).toEqual([2, 1])
  expect(written.replace(LONG, 'long')).toBe('long\na\nb\n')
})

test('after an abandoned write nothing counts as written, and its bytes stay as they are', async () => {
  const held: Buffer[] = []
  const output = outputTo((bytes) => held.push(bytes))
  const takes = [output.take('t', 0, recordsOf('a')), output.take('t', 1, recordsOf('b'))]
  await until(() => held.length > 0)
  output.abandon()
  expect(await Promise.all(takes)).toEqual([0, 0])
  expect(held.join()).toBe('a\n')
})
