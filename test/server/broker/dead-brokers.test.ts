// A controller and its brokers, whose connections open and close. `refusing` has the ports on which no process listens.
import { expect, test } from 'vitest'
import { NO_BROKER } from '../../../src/base/model/ids.ts'
import type { Log } from '../../../src/base/observe/log.ts'
import { DeadBrokers } from '../../../src/server/broker/control/dead-brokers.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { uuid } from '../../cluster/metadata/records.ts'

const settled = () => new Promise(setImmediate)

class Watched {
  readonly play = new ClusterPlay()
  readonly refusing = new Set<number>()
  /** No connection to these ports has ever been accepted. */
  readonly firewalled = new Set<number>()
  isActive = true
  /** The connections end in order, and not by a reset. */
  hangsUp = true
  /** Ends the pending sleeps. */
  wake = (): void => undefined
  readonly deadBrokers: DeadBrokers

  /** Brokers 1 and 2 lead a topic each. Each listens on two ports, 10 and 11 or 20 and 21, and has two connections. */
  constructor() {
    const { play } = this
    for (const id of [1, 2]) {
      const endPoints = [0, 1].map((i) => ({ name: `L${i}`, host: 'broker', port: id * 10 + i, securityProtocol: 0 }))
      play.register(id, { endPoints })
      play.beat(id)
    }
    play.topic(1, [1, 2]).topic(2, [2, 1])
    const watched = this
    this.deadBrokers = new DeadBrokers({
      clock: {
        nowMs: () => play.nowMs,
        wallMs: () => play.nowMs,
        sleep: () => new Promise((resolve) => (this.wake = resolve)),
      },
      nodeId: 100,
      plane: () => ({
        image: play.committed,
        get isActive() {
          return watched.isActive
        },
        submit: async (type, command) => play.do(type, command).result,
      }),
      reachedAt: ({ endPoints }) => endPoints.filter(({ port }) => !this.firewalled.has(port)),
      isRefused: async ({ port }) => this.refusing.has(port),
      listenerHungUpMs: () => Number.NEGATIVE_INFINITY,
      log: { warn: () => undefined } as unknown as Log,
    })
    for (const id of [1, 2]) this.connect(id)
  }

  connect(id: number): void {
    for (const clientId of [`${id}`, `raft-client-${id}`]) this.deadBrokers.opened(clientId)
  }

  async disconnect(id: number, ...clientIds: string[]): Promise<void> {
    for (const clientId of clientIds.length > 0 ? clientIds : [`${id}`, `raft-client-${id}`]) {
      this.deadBrokers.closed(clientId, this.hangsUp)
    }
    await settled()
  }

  get leaders(): number[] {
    return [1, 2].map((topic) => this.play.controller.image.topics.byId(uuid(topic))!.partitions[0]!.leader)
  }
}

test('a broker whose process is gone is fenced at once, and its next incarnation registers', async () => {
  const watched = new Watched()
  watched.refusing.add(10).add(11)
  await watched.disconnect(1)
  expect(watched.leaders).toEqual([2, 2])
  expect(watched.play.register(1, { incarnationId: uuid(7) }).error).toBeNull()
})

test('a broker whose listeners close after its connections is fenced a moment later', async () => {
  const watched = new Watched()
  watched.refusing.add(10)
  await watched.disconnect(1)
  expect(watched.leaders).toEqual([1, 2])
  watched.refusing.add(11)
  watched.wake()
  await settled()
  expect(watched.leaders).toEqual([2, 2])
})

test('a listener that this controller has never reached is ignored', async () => {
  const watched = new Watched()
  watched.firewalled.add(11)
  watched.refusing.add(10)
  await watched.disconnect(1)
  expect(watched.leaders).toEqual([2, 2])
})

test.each<[string, (watched: Watched) => Promise<void>]>([
  [
    'is unreachable, or another process has its port',
    async (watched) => {
      watched.refusing.add(10)
      await watched.disconnect(1)
    },
  ],
  [
    'is behind a firewall that has always refused this controller',
    async (watched) => {
      watched.firewalled.add(10).add(11)
      watched.refusing.add(10).add(11)
      await watched.disconnect(1)
    },
  ],
  [
    'has lost one connection of two, behind a proxy that is down',
    async (watched) => {
      watched.refusing.add(10).add(11)
      await watched.disconnect(1, '1')
    },
  ],
  [
    'is back before it was looked for',
    async (watched) => {
      watched.refusing.add(10).add(11)
      const gone = watched.disconnect(1)
      watched.connect(1)
      await gone
    },
  ],
  [
    'speaks to another controller now',
    async (watched) => {
      watched.refusing.add(10).add(11)
      watched.isActive = false
      await watched.disconnect(1)
    },
  ],
])('a broker keeps its session if it %s', async (_, happen) => {
  const watched = new Watched()
  await happen(watched)
  expect(watched.leaders).toEqual([1, 2])
})

test('a new controller probes the brokers that have not connected to it', async () => {
  const watched = new Watched()
  watched.isActive = false
  await watched.disconnect(1)
  await watched.disconnect(2)
  watched.isActive = true
  // Both refuse connections, as they would behind a proxy that is down. But the second is connected.
  watched.refusing.add(10).add(11).add(20).add(21)
  watched.deadBrokers.onActivated(NO_BROKER)
  watched.connect(2)
  await settled()
  expect(watched.leaders).toEqual([1, 2])
  watched.wake()
  await settled()
  expect(watched.leaders).toEqual([2, 2])
})

test('a new controller probes its predecessor at once', async () => {
  const watched = new Watched()
  watched.isActive = false
  await watched.disconnect(1)
  watched.refusing.add(10).add(11)
  // The controller becomes active a moment after its election.
  watched.deadBrokers.onActivated(1)
  watched.isActive = true
  await settled()
  await settled()
  expect(watched.leaders).toEqual([2, 2])
})

test.each([
  { hasLease: true, hangsUp: true, fenced: true },
  { hasLease: true, hangsUp: false, fenced: false },
  { hasLease: false, hangsUp: false, fenced: true },
])('behind a firewall that resets, a broker keeps its session if it has a lease: %o', async (each) => {
  const watched = new Watched()
  const { play } = watched
  if (each.hasLease) play.beat(1, { leaseClaims: [{ sequence: 1, isHeld: false, isWanted: true }] })
  watched.hangsUp = each.hangsUp
  for (const port of [10, 11]) watched.refusing.add(port)
  await watched.disconnect(1)
  expect(play.committed.brokers.get(1)!.fenced).toBe(each.fenced)
})
