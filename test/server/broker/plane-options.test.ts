import { expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { planeOptions } from '../../../src/server/broker/control/plane-options.ts'
import { uuid } from '../../cluster/metadata/records.ts'

test('preferred leaders are elected at the configured interval, or never', () => {
  const intervalOf = (...overrides: string[]) => {
    const roles = ['process.roles=controller', 'listeners=CONTROLLER://127.0.0.1:9093']
    const quorum = ['controller.listener.names=CONTROLLER', 'controller.quorum.voters=1@127.0.0.1:9093']
    const { settings } = loadSettings({ overrides: [...roles, ...quorum, ...overrides] })
    const directory = { path: '/data', nodeId: 1, directoryId: uuid(1), clusterId: 'test' }
    return planeOptions(settings, { metadata: directory, ignoresCase: false }, []).settings.cluster!.balanceIntervalMs
  }
  expect(intervalOf()).toBe(300_000)
  expect(intervalOf('leader.imbalance.check.interval.seconds=7')).toBe(7000)
  expect(intervalOf('auto.leader.rebalance.enable=false')).toBe(Infinity)
})
