import { expect, test } from 'vitest'
import { fullNameOf, isNameOf } from '../../../src/base/lib/host-name.ts'

test('a machine is named with its domain, as others have to ask for it', () => {
  expect(fullNameOf('kafka-0', () => 'kafka-0.brokers.prod.svc.cluster.local\n')).toBe(
    'kafka-0.brokers.prod.svc.cluster.local',
  )
})

test('a resolved name that is not a longer form of the short one, or a failed look-up, changes nothing', () => {
  expect(fullNameOf('mill', () => 'localhost\n')).toBe('mill')
  const fail = () => {
    throw new Error('there is no such command')
  }
  expect(fullNameOf('mill', fail)).toBe('mill')
})

test('a machine knows both forms as its own', () => {
  expect(isNameOf('mill', 'mill.example')).toBe(true)
  expect(isNameOf('mill.example', 'mill.example')).toBe(true)
  expect(isNameOf('mill.elsewhere', 'mill.example')).toBe(false)
})
