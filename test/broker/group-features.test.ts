// Brokers in a cluster that has enabled kinds of groups that millrace does not serve.
import { expect, test } from 'vitest'
import { groupFeaturesAdvice, inheritedFeatures } from '../../src/broker/group-features.ts'
import { featureRanges, lastRunOf, registrationOf } from '../../src/broker/registration.ts'
import { loadSettings } from '../../src/config/settings.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { UNKNOWN_RUN } from '../../src/storage/recovery/last-run.ts'
import { ClusterPlay } from '../controller/cluster-play.ts'
import { uuid } from '../metadata/records.ts'

const run = { clusterId: 'the-cluster', incarnationId: uuid(1), logDirs: [], ...lastRunOf(UNKNOWN_RUN) }
const millrace = { features: registrationOf(loadSettings({ overrides: [] }).settings, [], run).features }
/** Brokers of earlier releases registered for the same features as controllers. */
const earlier = { features: featureRanges() }
const kafka = {}

const lowerAll = (play: ClusterPlay) => setLevels(play, 0, 'safe-downgrade')

function setLevels(play: ClusterPlay, level: number, direction: 'upgrade' | 'safe-downgrade') {
  const updates = ['share', 'streams'].map((kind) => ({ name: `${kind}.version`, level, direction }))
  return play.do('update-features', { updates, validateOnly: false, voterIds: [] }).result.error
}

test('a broker registers only for the features that it serves', () => {
  expect(millrace.features.map(({ name }) => name).sort()).toEqual([
    'eligible.leader.replicas.version',
    'group.version',
    'kraft.version',
    'metadata.version',
    'streams.version',
    'transaction.version',
  ])
})

test.each([
  ['Kafka', kafka, millrace],
  ['millrace', millrace, kafka],
])('while the levels are on, a broker of %s keeps the other kind out; then they stay off', (_, first, second) => {
  const play = new ClusterPlay()
  expect(play.register(1, first).error).toBeNull()
  expect(play.register(2, second).error?.code).toBe(ErrorCode.UnsupportedVersion)
  expect(lowerAll(play)).toBeNull()
  expect(play.register(2, second).error).toBeNull()
  expect(setLevels(play, 1, 'upgrade')?.message).toMatch(/Broker \d does not support this feature/)
})

test('an upgraded broker keeps the levels of its earlier release until they are lowered', () => {
  const play = new ClusterPlay()
  expect([play.register(1, earlier).error, play.register(2, millrace).error]).toEqual([null, null])
  const namesOf = (id: number) => inheritedFeatures(play.committed, id).map(({ name }) => name)
  expect([1, 2, 3].map(namesOf)).toEqual([['share.version'], [], []])
  lowerAll(play)
  expect(namesOf(1)).toEqual([])
})

test('a broker that replaces an Apache Kafka broker inherits nothing, and the error says how to go on', () => {
  const play = new ClusterPlay().join(1)
  expect(inheritedFeatures(play.committed, 1)).toEqual([])
  expect(groupFeaturesAdvice(play.committed, millrace.features)).toMatch(
    /has share.version=1, .* downgrade --feature share/,
  )
  lowerAll(play)
  expect(groupFeaturesAdvice(play.committed, millrace.features)).toBeNull()
})
