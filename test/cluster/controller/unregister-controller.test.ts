import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { loadSnapshot } from '../../../src/cluster/metadata/snapshot-difference.ts'
import { uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

test('a removed controller of an older Apache Kafka blocks no upgrade, and is unregistered at level 33', () => {
  const play = new ClusterPlay()
  const features = [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 30 }]
  play.do('register-controller', {
    controllerId: 101,
    incarnationId: uuid(3),
    zkMigrationReady: false,
    listeners: [],
    features,
  })
  const unregister = (controllerId: number) => play.do('unregister-controller', { controllerId }).result.error?.code
  const set = (level: number, direction: 'upgrade' | 'safe-downgrade', observerIds: number[] = []) =>
    play.do('update-features', {
      updates: [{ name: 'metadata.version', level, direction }],
      validateOnly: false,
      voterIds: [100],
      observerIds,
    }).result.error?.message
  expect(unregister(101)).toBe(ErrorCode.UnsupportedVersion)
  expect(set(33, 'upgrade', [101])).toMatch('Controller 101 only supports')
  expect(set(33, 'upgrade')).toBeUndefined()
  expect(set(32, 'safe-downgrade')).toMatch('Unsupported metadata.version downgrade')
  const { image } = play.controller
  const behind = new MetadataImage()
  behind.begin(image.copy())
  expect([100, 101, 101].map(unregister)).toEqual([
    ErrorCode.InvalidRequest,
    undefined,
    ErrorCode.ControllerIdNotRegistered,
  ])
  const records = [...imageRecords(image)]
  Array.from(loadSnapshot(behind, { offset: image.offset, epoch: 1, records, outline: records }))
  expect(behind.controllers.has(101)).toBe(false)
})
