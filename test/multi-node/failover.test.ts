// Idempotent producers that send on while the nodes of their cluster go, as Apache Kafka's Java client would. The full
// form, with all other faults, is test/verify/failover.ts.

import { afterAll, beforeAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'
import { seededFractions } from '../kit/random.ts'
import { World } from '../verify/failover/world.ts'

/** No silence is long enough to elect other leaders, or to shrink an ISR, before the test has timed out. */
const SETTINGS = { 'broker.session.timeout.ms': 600_000, 'replica.lag.time.max.ms': 600_000 }
const SEED = 1

let home: string
let world: World
const broken: string[] = []

beforeAll(async () => {
  home = temporaryDirectory('failover')
  const report = {
    directory: home,
    say: (line: string) => broken.push(line),
    check: (holds: boolean, claim: string) => holds || broken.push(claim),
  }
  world = await World.begin(report, seededFractions(SEED), { settings: SETTINGS })
})

afterAll(async () => {
  await killNodes()
  await removeDirectory(home)
})

test('the active controller is killed, which also leads partitions: others lead long before its session is over', async () => {
  const id = await world.controller()
  const led = world.producers.filter(({ leadership }) => leadership.leaderId === id)
  expect(led.length).toBeGreaterThan(0)
  await world.cluster.kill(id)
  await world.untilAcknowledged(led, id)
  await world.cluster.start(id)
  await world.untilInSync()
})

test('nothing that was acknowledged is lost, and nothing is there twice or out of order', async () => {
  await world.end()
  expect(broken).toEqual([])
})
