// Idempotent producers that send on while the nodes of their cluster go, as Apache Kafka's Java client would. The full
// form, with all other faults, is test/verify/failover.ts.

import { afterAll, beforeAll, expect, test } from 'vitest'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'
import { seededFractions } from '../kit/random.ts'
import { World } from '../verify/failover/world.ts'

/** With Kafka's default times nine seconds pass before silence alone has others lead. */
const SESSION_MS = 9000

let home: string
let world: World
const broken: string[] = []

beforeAll(async () => {
  home = temporaryDirectory('failover')
  const seed = Date.now() % 1_000_000
  const report = {
    directory: home,
    say: (line: string) => broken.push(line),
    check: (holds: boolean, claim: string) => holds || broken.push(`${claim} (seed ${seed})`),
  }
  world = await World.begin(report, seededFractions(seed))
})

afterAll(async () => {
  await killNodes()
  await removeDirectory(home)
})

async function gapAfter(id: number, end: () => Promise<void>): Promise<number> {
  const led = world.producers.filter(({ leadership }) => leadership.leaderId === id)
  expect(led.length).toBeGreaterThan(0)
  for (const producer of led) producer.beginGap()
  await Promise.all([end(), world.untilAcknowledged(led, id)])
  return Math.max(...led.map(({ gapMs }) => gapMs))
}

test('the active controller is killed, which also leads partitions: others lead long before its session is over', async () => {
  const id = await world.controller()
  expect(await gapAfter(id, () => world.cluster.kill(id))).toBeLessThan(SESSION_MS / 2)
  await world.cluster.start(id)
  await world.untilInSync()
})

test('nothing that was acknowledged is lost, and nothing is there twice or out of order', async () => {
  await world.end()
  expect(broken).toEqual([])
})
