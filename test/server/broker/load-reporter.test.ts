// When a broker makes a new load report, with a model of its shard and of its disk.
import { expect, test, vi } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { nextTurn } from '../../../src/base/lib/timers.ts'
import { LedPartitions } from '../../../src/server/broker/lifecycle/led-partitions.ts'
import { LoadReporter, type LoadReporterOptions } from '../../../src/server/broker/lifecycle/load-reporter.ts'
import { LedTraffic } from '../../../src/server/shard/reports/led-traffic.ts'
import { ClusterModel } from '../../simulation/balance/model.ts'

const disk = vi.hoisted(() => ({ usedShare: 0.5 }))
vi.mock('node:fs/promises', async (original) => ({
  ...(await original<object>()),
  statfs: async () => {
    const free = 1e9 * (1 - disk.usedShare)
    return { bsize: 1e6, blocks: 1e9, bfree: free, bavail: free }
  },
}))

function stage(logCount: number) {
  const image = new ClusterModel(1).play.committed
  const directory = { path: 'logs', failure: null, identity: { directoryId: 'id' } }
  const broker = { nowMs: 0, offset: 7, trafficBytes: 0, reportedBytes: 0 }
  disk.usedShare = 0.5
  const reporter = new LoadReporter({
    clock: { nowMs: () => broker.nowMs },
    settings: loadSettings({ overrides: ['node.id=1'] }).settings,
    image,
    directories: { all: [directory], ofShard: () => directory },
    peers: { reachedIds: [], unreachedIds: [] },
    missingSources: () => [],
    relieveDisks: async (disks: unknown) => disks,
    trafficBytes: () => broker.trafficBytes,
    async ledTraffic() {
      const traffic = Object.assign(new LedTraffic(), { logCount })
      traffic.rest.inBytes = broker.trafficBytes - broker.reportedBytes
      broker.reportedBytes = broker.trafficBytes
      return [traffic]
    },
  } as unknown as LoadReporterOptions)

  /** Resolves to the new reports that these heartbeats have caused, by the second of the heartbeat. */
  async function beat(count: number, bytesEach = 0) {
    const made = []
    for (let i = 0; i < count; i++) {
      broker.nowMs += 2000
      broker.trafficBytes += bytesEach
      const [before] = reporter.loads(broker.offset)
      await nextTurn()
      const [after] = reporter.loads(broker.offset)
      if (after !== before) made.push({ second: broker.nowMs / 1000, ...after! })
    }
    return made
  }
  return { broker, beat }
}

const secondsOf = (reports: readonly { second: number }[]) => reports.map(({ second }) => second)

test('an idle broker reports twice a minute, and at once when traffic or new metadata comes', async () => {
  const { broker, beat } = stage(100)
  expect(secondsOf(await beat(25))).toEqual([2, 4, 34])

  expect(await beat(1, 4000)).toMatchObject([{ second: 52, inRate: 2000 }])
  expect(await beat(3)).toMatchObject([{ second: 54, inRate: 0 }])

  broker.offset = 8
  expect((await beat(5)).map(({ fromOffset, toOffset }) => `${fromOffset}-${toOffset}`)).toEqual(['7-8', '8-8'])
})

test('a broker with many logs reports rarely, but a disk that fills at once', async () => {
  const { beat } = stage(100_000)
  expect(secondsOf(await beat(12, 1000))).toEqual([2, 22])
  disk.usedShare = 0.85
  expect(await beat(3, 1000)).toMatchObject([{ second: 26, disks: [{ usedBytes: 0.85e15 }] }])
})

test('the led partitions are counted as they come, move and go', () => {
  const model = new ClusterModel(2)
  const [first] = model.addTopic(3, () => [1, 2])
  const led = new LedPartitions(model.play.committed, 2)
  model.addTopic(2, () => [2, 1])
  expect(led.count).toBe(2)
  model.setUp(1, false)
  expect(led.count).toBe(5)
  model.deleteTopic(first!.topicId)
  expect(led.count).toBe(2)
})
