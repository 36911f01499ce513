// What a broker reports of the peers that it has tried to reach.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { PeerReach } from '../../../src/server/broker/lifecycle/peer-reach.ts'

test('a peer is unreached only after a second failure, and reached at the first success', async () => {
  const peer = { id: 2, epoch: 7, fenced: false }
  const image = { brokers: { all: () => [peer], get: () => peer } } as unknown as MetadataImage
  const outcomes = [false, false, true]
  const peers = new PeerReach({ nodeId: 1, image, reach: async () => outcomes.shift()! })
  const survey = () => nextTurn().then(() => peers.survey())

  expect(await survey()).toEqual({ reachedBrokers: [], unreachedBrokers: [] })
  expect(await survey()).toEqual({ reachedBrokers: [], unreachedBrokers: [] })
  expect(await survey()).toEqual({ reachedBrokers: [], unreachedBrokers: [2] })
  expect(await survey()).toEqual({ reachedBrokers: [2], unreachedBrokers: [] })
})
