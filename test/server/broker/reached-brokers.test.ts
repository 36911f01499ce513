import { expect, test } from 'vitest'
import { ReachedBrokers } from '../../../src/server/broker/control/reached-brokers.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { uuid } from '../../cluster/metadata/records.ts'

const settled = () => new Promise(setImmediate)
const endPoints = [{ name: 'PLAINTEXT', host: 'broker', port: 9092, securityProtocol: 0 }]

test('a listener counts as reached for one incarnation, and is probed again when its broker is unfenced', async () => {
  const play = new ClusterPlay()
  let isOpen = false
  const reached = new ReachedBrokers({
    clock: { nowMs: () => play.nowMs, wallMs: () => play.nowMs, sleep: async () => undefined },
    image: play.committed,
    reach: async ({ port }) => (isOpen ? { host: '10.0.0.1', port } : null),
  })
  const addresses = () => settled().then(() => reached.addressesOf(play.committed.brokers.get(1)!))

  play.register(1, { endPoints })
  expect(await addresses()).toEqual([])
  isOpen = true
  play.beat(1)
  expect(await addresses()).toEqual([{ host: '10.0.0.1', port: 9092 }])

  isOpen = false
  play.do('broker-died', { brokerId: 1, brokerEpoch: play.committed.brokers.get(1)!.epoch })
  play.register(1, { endPoints, incarnationId: uuid(7) })
  play.beat(1)
  expect(await addresses()).toEqual([])
})
