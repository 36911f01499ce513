// The requests that a broker sends for its clients to the active controller, which may be unreachable.
import { expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { ControllerChannel } from '../../../src/server/broker/control/controller-channel.ts'
import { Forwarding } from '../../../src/server/broker/control/forwarding.ts'

test('a broker that cannot reach the controller fails InitProducerId fast, so that producers try another', async () => {
  const slept: number[] = []
  const clock = {
    nowMs: () => 0,
    wallMs: () => 0,
    sleep: async (ms: number) => {
      slept.push(ms)
    },
  }
  const channel = { request: () => new Promise(() => undefined) } as unknown as ControllerChannel
  const { settings } = loadSettings({ overrides: [] })
  const forwarding = new Forwarding({ clock, channel, settings, internalTopics: new Map(), brokerEpoch: () => 7 })
  const { error } = await forwarding.allocateProducerIds()
  expect(error?.code).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(Math.max(...slept)).toBeLessThanOrEqual(5000)
})
