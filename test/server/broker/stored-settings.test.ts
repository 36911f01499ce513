import { expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import type { Log } from '../../../src/base/observe/log.ts'
import { storedSettingsWarner } from '../../../src/server/broker/stored-settings.ts'
import { imageOf } from '../api/harness.ts'

test('a setting that the metadata overrides is logged once, and so is one without effect, even if it arrives later', () => {
  const stored = (name: string, value: string) =>
    ({ type: 'ConfigRecord', resourceType: 4, resourceName: '', name, value }) as const
  const image = imageOf(
    stored('min.insync.replicas', '2'),
    stored('log.retention.ms', '5'),
    stored('num.io.threads', '9'),
  )
  const { settings } = loadSettings({ overrides: ['min.insync.replicas=1', 'log.retention.ms= 5 '] })
  const logged: string[] = []
  const warn = storedSettingsWarner(settings, image, {
    warn: (message: string) => logged.push(message),
  } as unknown as Log)
  warn()
  expect(logged.splice(0)).toEqual([
    'min.insync.replicas=1 has no effect: the metadata has 2, which overrides it',
    'the metadata has num.io.threads of this broker: they have no effect',
  ])
  image.apply({ offset: image.offset + 1, epoch: 1, records: [stored('log.retention.bytes', 'many')] })
  warn()
  expect(logged).toEqual([
    'this release does not know the value of the broker config log.retention.bytes: it is kept, but not applied, for all brokers',
    'the metadata has num.io.threads, an invalid log.retention.bytes of this broker: they have no effect',
  ])
})
