// A cluster of whole brokers with one topic, which grows.
import { type Outcome, World } from '../../../simulation/cluster/world.ts'
import { GROUP_SETTINGS, type GrowthClimate, type GrowthOutcome, GrowthPlay } from './play.ts'

export class GrowingWorld extends World {
  constructor(seed: number, climate: Partial<GrowthClimate> = {}) {
    super(seed, null, { settings: GROUP_SETTINGS, create: (world, topic) => new GrowthPlay(world, topic, climate) })
  }

  override run(): Promise<Outcome & GrowthOutcome> {
    return super.run() as Promise<Outcome & GrowthOutcome>
  }
}
