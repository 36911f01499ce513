// The worlds that scenarios run in: one shard, several, one on the calling thread, and the stand-in for the add-on.
import { afterAll, beforeAll, describe } from 'vitest'
import { hasAddon } from '../../src/base/lib/platform.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { LONG } from '../kit/tier.ts'

const WORLDS = [
  { world: 'one shard', shards: 1, native: 'on', where: 'workers' },
  { world: 'three shards', shards: 3, native: 'on', where: 'workers' },
  { world: 'one shard on the calling thread', shards: 1, native: 'on', where: 'here' },
  { world: 'the stand-in', shards: 1, native: 'off', where: 'workers' },
] as const

/**
 * Declares the scenarios once for each world. `broker()` is running during them. The gate has the world in which
 * requests cross between shards, and the others are long tests. A system without the add-on has only the stand-in.
 */
export function inEveryWorld(
  options: Record<string, string | number>,
  declare: (broker: () => TestBroker, shards: number) => void,
): void {
  for (const { world, shards, native, where } of WORLDS.filter((each) => hasAddon || each.native === 'off'))
    describe(`with ${world}`, shards > 1 || !hasAddon ? {} : LONG, () => {
      let broker: TestBroker
      beforeAll(async () => {
        process.env.MILLRACE_NATIVE = native
        broker = await TestBroker.start({ 'millrace.shards': shards, ...options }, where)
      })
      afterAll(async () => {
        await broker.destroy()
        delete process.env.MILLRACE_NATIVE
      })
      declare(() => broker, shards)
    })
}
