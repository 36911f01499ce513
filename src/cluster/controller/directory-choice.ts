// Chooses the log directory of each new replica: the broker's directory with the fewest replicas, as Kafka's brokers
// do. Pure. Each command has its own instance, which counts the replicas that the command adds.

import { type Uuid, ZERO_UUID } from '../../base/model/uuid.ts'
import { verdictsOf } from '../metadata/health/verdicts.ts'
import type { ControllerState } from './state.ts'

export class DirectoryChoice {
  readonly #state: Pick<ControllerState, 'image'>
  /** The number of replicas by directory. It is null until a broker has several to choose from. */
  #counts: Map<Uuid, number> | null = null

  constructor(state: Pick<ControllerState, 'image'>) {
    this.#state = state
  }

  next(brokerId: number): Uuid {
    const broker = this.#state.image.brokers.get(brokerId)
    const all = broker?.logDirs ?? []
    const open = all.filter((directory) => !broker?.cordonedLogDirs?.includes(directory))
    const full = verdictsOf(this.#state.image).fullDirectoriesOf(brokerId)
    const roomy = open.filter((directory) => !full.includes(directory))
    const [first = ZERO_UUID, ...others] = [roomy, open].find(({ length }) => length > 0) ?? all
    if (others.length === 0) return first
    this.#counts ??= this.#countAll()
    let chosen = first
    for (const other of others) if (this.#count(other) < this.#count(chosen)) chosen = other
    this.#counts.set(chosen, this.#count(chosen) + 1)
    return chosen
  }

  #count(directory: Uuid): number {
    return this.#counts?.get(directory) ?? 0
  }

  #countAll(): Map<Uuid, number> {
    const counts = new Map<Uuid, number>()
    for (const { partitions } of this.#state.image.topics.all()) {
      for (const { directories } of partitions) {
        for (const directory of directories) counts.set(directory, (counts.get(directory) ?? 0) + 1)
      }
    }
    return counts
  }
}
