import { expect, test } from 'vitest'
import { storedSettingsWarner } from '../../src/broker/stored-settings.ts'
import { loadSettings } from '../../src/config/settings.ts'
import type { Log } from '../../src/observe/log.ts'
import { imageOf } from '../api/harness.ts'

test('a setting that the metadata has otherwise is logged once, and so is one that has no effect, also if it comes later', () => {
  const stored = (name: string, value: string) =>
    ({ type: 'ConfigRecord', resourceType: 4, resourceName: '', name, value }) as const
  const image = imageOf(
    stored('min.insync.replicas', '2'),
    stored('log.retention.ms', '5'),
    stored('num.io.threads', '9'),
  )
  const { settings } = loadSettings({ overrides: ['min.insync.replicas=1', 'log.retention.ms= 5 '] })
  const told: string[] = []
  const warn = storedSettingsWarner(settings, image, { warn: (words: string) => told.push(words) } as unknown as Log)
  warn()
  expect(told.splice(0)).toEqual([
    'min.insync.replicas=1 has no effect: the metadata has 2, which goes before it',
    'the metadata has num.io.threads of this broker: they have no effect',
  ])
  image.apply({ offset: image.offset + 1, epoch: 1, records: [stored('log.retention.bytes', 'many')] })
  warn()
  expect(told).toEqual([
    'the metadata has num.io.threads, an invalid log.retention.bytes of this broker: they have no effect',
  ])
})
