// One history of a share group on one partition: real share partitions and the real share coordinator, under faults.
// truth.ts has the promises. Once the faults end, every record must be settled.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { initializeState } from '../../../src/groups/coordinator/share/state-apis.ts'
import { Coordinator } from './coordinator.ts'
import { Leader, type Surroundings } from './leader.ts'
import { Log } from './log.ts'
import { FAULTS_END_MS, Stage } from './stage.ts'
import { check, Truth } from './truth.ts'
import { Worker } from './worker.ts'

const END_MS = 120_000

export class World implements Surroundings {
  readonly stage: Stage
  readonly log: Log
  readonly truth: Truth
  readonly coordinator: Coordinator
  readonly #seed: number
  /** The latest is the first. */
  #leaders: Leader[] = []

  constructor(seed: number) {
    this.#seed = seed
    this.stage = new Stage(seed)
    this.log = new Log(this.stage)
    this.truth = new Truth(this.stage, this.log)
    this.coordinator = new Coordinator(this.stage, (record) => this.truth.onCommitted(record))
  }

  /** Returns what has happened how often. Throws at a broken promise. */
  run(): Record<string, number> {
    const { stage, truth, log } = this
    const isSettled = () => stage.nowMs > FAULTS_END_MS && truth.storedStart === log.end
    try {
      this.#initialize()
      while (!isSettled() && stage.agenda.playNext(END_MS));
      check(isSettled(), () => `${truth.storedStart} is never settled`)
    } catch (cause) {
      throw new Error(`seed ${this.#seed}, at ${stage.nowMs} ms: ${(cause as Error).message}`, { cause })
    }
    return stage.seen
  }

  #initialize(): void {
    this.coordinator.request(
      initializeState,
      { partition: 0, stateEpoch: 1, startOffset: this.log.start },
      ({ errorCode }) => {
        if (errorCode === ErrorCode.None) this.#whenQuiet(() => this.#begin())
        else this.#initialize()
      },
    )
  }

  /** An initialization that arrives again resets the state, as in Kafka. */
  #whenQuiet(action: () => void): void {
    if (this.coordinator.travellingCount === 0) action()
    else this.stage.agenda.after(10, () => this.#whenQuiet(action))
  }

  #begin(): void {
    const { stage, log, coordinator } = this
    const { random } = stage
    const changeLog = (ms: number, change: () => void) =>
      stage.every(ms, () => {
        change()
        for (const leader of this.#leaders) leader.step()
      })
    this.#leaders = [new Leader(this, 1)]
    for (let left = 1 + random.below(4); left > 0; left--) new Worker(this, `worker ${left}`, () => this.#leaders[0]!)
    changeLog(random.oneOf([100, 200]), () => log.append())
    if (random.chance(2)) changeLog(500, () => log.compact())
    if (random.chance(3)) changeLog(1200, () => log.deleteRecords())
    stage.every(random.oneOf([400, 2000]), () => this.#changeLeader())
    stage.every(random.oneOf([250, 2000]), () => coordinator.load())
    stage.every(500, () => this.#evict())
  }

  /** The old leader dies, or learns late that it is deposed. */
  #changeLeader(): void {
    const { agenda, random } = this.stage
    const old = this.#leaders[0]!
    agenda.after(random.oneOf([0, 50, 600]), () => old.drop())
    this.#replace(old.epoch + 1)
  }

  /** A shard drops an idle share partition, and loads it again in the same epoch. */
  #evict(): void {
    const leader = this.#leaders[0]!
    if (!leader.isIdle || this.coordinator.travellingCount > 0) return
    leader.drop()
    this.#replace(leader.epoch)
  }

  #replace(epoch: number): void {
    this.#leaders = [new Leader(this, epoch), ...this.#leaders.filter(({ isDropped }) => !isDropped)]
  }
}
