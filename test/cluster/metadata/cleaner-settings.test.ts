// A large node may run more cleaner threads than one, unless its operator has bounded the cleaner in any way.
import { expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { cleanerSettings } from '../../../src/cluster/metadata/cleaner-settings.ts'

function isUnbounded(overrides: string[], stored: [string, string][] = []): boolean {
  const { settings } = loadSettings({ overrides })
  return cleanerSettings({ of: () => new Map(stored) }, settings).isUnbounded
}

test('by default nothing bounds the cleaner', () => {
  expect(isUnbounded(['log.cleaner.backoff.ms=100'])).toBe(true)
})

test.each([
  ['log.cleaner.threads', '1'],
  ['log.cleaner.dedupe.buffer.size', '134217728'],
  ['log.cleaner.io.max.bytes.per.second', '1000000'],
])('%s=%s bounds it, in the file and as a dynamic config', (name, value) => {
  expect(isUnbounded([`${name}=${value}`])).toBe(false)
  expect(isUnbounded([], [[name, value]])).toBe(false)
})
