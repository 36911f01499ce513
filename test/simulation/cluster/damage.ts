// Damages the files of one broker of the simulated cluster, again and again. Two replicas have every committed record,
// so the world's usual invariants must hold all the same.
import type { DamagedReplica } from '../../../src/base/model/damage.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import type { SimulatedBroker } from './broker.ts'
import { isUnnoticeable } from './unnoticeable-damage.ts'
import type { World } from './world.ts'

const SECTOR_BYTES = 512
const SEGMENT = /^data\/(?!__cluster_metadata).+\/\d{20}\.log$/
export const JOURNAL = /\.journal-\d+$/
const METADATA = /\/__cluster_metadata-0\//
const ANY = /./
const PAUSE_MS_MAX = 700
const DOWN_MS_MAX = 600

export interface DamageClimate {
  /** Each damage follows a kill of all brokers, and the damaged one returns first. */
  readonly returnsFirst: boolean
  /** Only these files are damaged. */
  readonly files: RegExp
}

export class Damages {
  readonly victim: SimulatedBroker
  readonly #world: World
  readonly #climate: Partial<DamageClimate>
  /** A file with a copy was damaged in this run or before it, and only a whole start mends that. */
  #mendedByRun = 0
  #isAccepting = false

  constructor(world: World, climate: Partial<DamageClimate>) {
    this.#climate = climate
    this.#world = world
    this.victim = world.oneOf(world.brokers)
  }

  begin(): void {
    const world = this.#world
    const strike = () => {
      // Retention takes the file's time for a segment that has no intact record.
      this.victim.disk.modifiedMs = world.wallMs
      if (world.isHealed) return
      if (world.chance() < 0.4 && !this.#climate.returnsFirst) this.#harm(this.victim.disk, SEGMENT)
      else if (this.victim.serves && this.victim.run >= this.#mendedByRun) this.#harmWhileDown()
      world.agenda.after(world.chance() * PAUSE_MS_MAX, strike)
    }
    world.agenda.after(300 + world.chance() * PAUSE_MS_MAX, strike)
  }

  /**
   * Whether the victim has no damage left. Records that it alone had, as the last replica in sync, were never
   * committed, and nothing can repair them. An operator accepts their loss, and no other.
   */
  tendVictim(): boolean {
    const shards = this.victim.node?.shards
    const damaged = shards?.flatMap(({ logs, reports }) => reports.damage().replicas.map((each) => ({ logs, each })))
    for (const { logs, each } of damaged ?? []) {
      if (this.#isAccepting || !this.#wasOnlyHere(each)) continue
      this.#isAccepting = true
      void logs.acceptLosses([each]).then(([refusal]) => {
        this.#isAccepting = false
        if (refusal === null) this.#world.outcome.acceptedLosses++
      })
    }
    return damaged?.length === 0
  }

  #wasOnlyHere({ topic, partition, state, isLeader, holes: [first] }: DamagedReplica): boolean {
    if (state !== 'lost' || !isLeader || first === undefined) return false
    return this.#world.brokers.every((broker) => {
      const log = broker.logOf(topic, partition)
      if (log === undefined) return broker.serves
      return (broker === this.victim ? log.highWatermark : log.endOffset) <= first.from
    })
  }

  /** Sometimes the other brokers are killed too, so that the damaged one may be the first to return. */
  #harmWhileDown(): void {
    const world = this.#world
    const { returnsFirst, files } = this.#climate
    const killed = world.chance() < 0.3 || returnsFirst ? world.brokers : [this.victim]
    const isSealed = this.victim.node!.shards.every(({ logs }) => logs.storage.isSealed)
    for (const broker of killed) {
      broker.end('kill')
      const share = returnsFirst ? Number(broker !== this.victim) : world.chance()
      world.agenda.after(share * DOWN_MS_MAX, () => broker.start())
    }
    this.#mendedByRun = this.victim.run + 1
    this.#harm(this.victim.disk, files ?? world.oneOf([JOURNAL, JOURNAL, SEGMENT, METADATA, ANY]), isSealed)
  }

  #harm(disk: FakeDisk, kind: RegExp, isSealed = false): void {
    const world = this.#world
    const isWritten = (path: string) => disk.bytesOf(path).some((byte) => byte !== 0)
    // The simulated start reads neither the directory's identity nor its first records.
    const paths = [...disk.names.keys()].filter(
      (path) => kind.test(path) && !/millrace\.damaged-|meta\.properties/.test(path) && isWritten(path),
    )
    if (paths.length === 0) return
    const path = world.oneOf(paths)
    const bytes = disk.bytesOf(path).slice()
    const position = world.random() % (bytes.findLastIndex((byte) => byte !== 0) + 1)
    const sector = position - (position % (world.chance() < 0.5 ? SECTOR_BYTES : 8 * SECTOR_BYTES))
    const harm = world.oneOf(['flipped', 'flipped', 'zeroed', 'truncated', 'removed'])
    if (isUnnoticeable(disk, { path, position, harm }, isSealed)) return
    if (harm === 'flipped') bytes[position]! ^= 1 << (world.random() % 8)
    if (harm === 'zeroed') bytes.fill(0, sector, sector + SECTOR_BYTES)
    if (harm === 'removed') disk.drop(path)
    else disk.setBytes(path, harm === 'truncated' ? bytes.subarray(0, position) : bytes)
    world.outcome.damages++
    world.harms.push(
      `${world.agenda.nowMs.toFixed(0)} ms: broker ${this.victim.id}, ${path} ${harm} at ${position} of ${bytes.length}`,
    )
  }
}
