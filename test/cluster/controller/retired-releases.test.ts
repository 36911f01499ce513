// A node of a release before 0.6.0 cannot register. `verify releases` opens data that has such registrations.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { GENERATION } from '../../../src/base/model/peers.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

const ofGeneration = (generation: number) =>
  featureRanges().map((each) => (each.name === GENERATION.name ? { ...each, maxSupportedVersion: generation } : each))

const REFUSAL = {
  code: ErrorCode.UnsupportedVersion,
  message:
    'Node 4 runs a release of millrace before 0.6.0, which cannot join this cluster. ' +
    'Install 0.6.0 or later on it, and start it again on the same directories.',
}

test.each([
  ['0.5.0', ofGeneration(2)],
  ['0.3.0', featureRanges().filter(({ name }) => name !== GENERATION.name)],
])('a node of %s is refused in both roles, and joins once it is upgraded', (_, features) => {
  const play = new ClusterPlay()
  const controller = { controllerId: 4, incarnationId: uuid(3), zkMigrationReady: false, listeners: [] }
  expect(play.register(4, { features }).error).toEqual(REFUSAL)
  expect(play.do('register-controller', { ...controller, features }).result.error).toEqual(REFUSAL)
  expect([play.committed.brokers.get(4), play.committed.controllers.get(4)]).toEqual([undefined, undefined])

  expect(play.register(4, { features: ofGeneration(3) }).error).toBeNull()
  expect(play.do('register-controller', { ...controller, features: ofGeneration(3) }).result.error).toBeNull()
})
