import { expect, test } from 'vitest'
import { LimitedLog } from '../../../src/base/observe/limited-log.ts'
import { createLog } from '../../../src/base/observe/log.ts'

function limited(linesMax: number) {
  const lines: { level: string; msg: string; leftOut?: number }[] = []
  const clock = { nowMs: 0 }
  const log = createLog({ level: 'info', thread: 'x', stream: { write: (line) => lines.push(JSON.parse(line)) } })
  return { lines, clock, log: new LimitedLog(log, linesMax, () => clock.nowMs) }
}

test('a limited number of lines a second, then a count of those dropped', () => {
  const { lines, clock, log } = limited(3)
  for (let i = 0; i < 10; i++) log.write('warn', () => ({}), `bad frame ${i}`)
  expect(lines.map(({ msg }) => msg)).toEqual(['bad frame 0', 'bad frame 1', 'bad frame 2'])
  clock.nowMs = 1000
  log.write('warn', () => ({}), 'bad frame 10')
  expect(lines.slice(3)).toMatchObject([{ leftOut: 7 }, { msg: 'bad frame 10' }])
  expect(log.hasLeftOut).toBe(false)
})

test('the count of dropped lines is logged once the second is over, even if no line follows', () => {
  const { lines, log } = limited(1)
  log.write('warn', () => ({}), 'first')
  log.write('warn', () => ({}), 'second')
  log.logLeftOut(999)
  expect(lines).toHaveLength(1)
  log.logLeftOut(1000)
  log.logLeftOut(2000)
  expect(lines).toMatchObject([{ msg: 'first' }, { leftOut: 1 }])
})

test('a line below the level builds no fields, and does not count towards the limit', () => {
  const { lines, log } = limited(1)
  const fields = () => expect.fail('the fields were built')
  log.write('debug', fields, 'unseen')
  log.write('warn', () => ({ peer: 'a' }), 'seen')
  log.write('warn', fields, 'left out')
  expect(lines).toMatchObject([{ msg: 'seen', peer: 'a' }])
})

test('a flood of info lines about new clients hides no warning', () => {
  const { lines, clock, log } = limited(2)
  for (let i = 0; i < 5; i++) log.write('info', () => ({}), 'a client begins')
  log.write('warn', () => ({}), 'a bad frame')
  clock.nowMs = 1000
  log.logLeftOut(1000)
  const logged = lines.map(({ level, msg, leftOut }) => [level, leftOut ?? msg])
  expect(logged).toEqual([
    ['info', 'a client begins'],
    ['info', 'a client begins'],
    ['warn', 'a bad frame'],
    ['info', 3],
  ])
})

test('an error that a client keeps retrying is logged once a minute, with its count', () => {
  const { lines, clock, log } = limited(10)
  for (let second = 0; second < 61; second++) {
    clock.nowMs = second * 1000
    log.writeSeldom('too long', 'warn', () => ({ second }), 'too long')
    if (second === 30) log.writeSeldom('another kind', 'warn', () => ({}), 'another kind')
  }
  expect(lines).toMatchObject([{ second: 0 }, { msg: 'another kind' }, { second: 60, leftOut: 59 }])
  expect(lines[0]).not.toHaveProperty('leftOut')
})
