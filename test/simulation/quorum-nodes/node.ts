// One node of the simulation: the production driver, and what it is given of the world.
import type { Env } from '../../../src/base/lib/env.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import type { Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import { QuorumDriver } from '../../../src/cluster/raft/quorum-driver.ts'
import { QUORUM_TIMES } from '../../../src/cluster/raft/quorum-start.ts'
import { metadataDirectory } from '../../../src/cluster/raft/store/metadata-log.ts'
import { writeSnapshot } from '../../../src/cluster/raft/store/snapshot.ts'
import { topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { CLUSTER } from './network.ts'
import type { World } from './world.ts'

export const DIRECTORY = '/data'
const WALL_MS = 1_700_000_000_000

export class SimulatedNode {
  static readonly crc32c = loadNative().crc32c
  readonly voter: Voter
  disk = new FakeDisk()
  driver: QuorumDriver | null = null
  /** Counts the processes that this node has been. */
  run = 0
  /** Others can connect. */
  listens = false
  leads = false
  /** How much of the committed history it has been handed. */
  place = 0
  #isPaused = false
  #isDown = false
  /** The tasks that became due while the node was paused. */
  #backlog: (() => void)[] = []
  readonly #world: World

  constructor(world: World, voter: Voter) {
    this.#world = world
    this.voter = voter
  }

  get id(): number {
    return this.voter.id
  }

  /** Its time is paused while it is paused. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#world.agenda.after(ms, () => {
        if (this.#isPaused) this.#backlog.push(resolve)
        else resolve()
      })
    })
  }

  async format(): Promise<void> {
    const { voters, isDynamic } = this.#world
    if (!isDynamic) return
    const content = { records: [], voters }
    const directory = metadataDirectory(DIRECTORY)
    await this.disk.makeDirectory(directory)
    await writeSnapshot(this.disk, directory, { endOffset: 0, epoch: 0 }, content, SimulatedNode.crc32c, WALL_MS)
    this.disk.syncNames()
  }

  start(): void {
    if (this.#isDown) return
    const { id, directoryId, endpoints } = this.voter
    const world = this.#world
    const { voters, isDynamic } = world
    const run = ++this.run
    const isCurrent = () => run === this.run
    const isStaticVoter = voters.some((voter) => voter.id === id)
    this.listens = true
    this.place = 0
    Object.defineProperty(this.disk, 'gate', { configurable: true, get: () => this.sleep(world.diskMs()) })
    QuorumDriver.start({
      env: this.#env(),
      logDirectory: DIRECTORY,
      self: { id, directoryId },
      clusterId: CLUSTER.clusterId,
      crc32c: SimulatedNode.crc32c,
      cluster: {
        staticVoters: isDynamic ? null : voters,
        bootstrap: isDynamic ? voters.flatMap((voter) => voter.endpoints) : [],
        endpoints: isDynamic || isStaticVoter ? endpoints : [],
        isVoter: isDynamic || isStaticVoter,
      },
      times: QUORUM_TIMES,
      snapshotLogBytes: world.snapshotLogBytes,
      connect: (address, _clientId, timeoutMs) => world.network.connect(this, address, timeoutMs),
      onCommitted: (batch) => {
        if (isCurrent()) this.place = world.onCommitted(this, this.place, batch)
      },
      onSnapshot: (snapshot) => {
        if (!isCurrent()) return
        if (this.driver !== null) world.outcome.snapshotsTaken++
        this.place = world.onSnapshot(this, { ...snapshot, records: [...snapshot.records] })
      },
      onLeader: ({ epoch, leaderId }) => {
        if (!isCurrent()) return
        this.leads = leaderId === id
        if (this.leads) world.onLeads(this, epoch)
      },
    }).then(
      (driver) => {
        if (!isCurrent()) return driver.halt()
        this.driver = driver
        driver.failed.then((error) => {
          if (isCurrent()) world.fail(new Error(`node ${id} stops: ${error.message}`, { cause: error }))
        })
        return undefined
      },
      (error: Error) => {
        if (isCurrent()) world.fail(new Error(`node ${id} does not start: ${error.message}`, { cause: error }))
      },
    )
  }

  append(names: readonly string[]): Promise<void> | null {
    if (this.driver === null || !this.leads || this.#isPaused) return null
    const records = names.map((name) => topicRecord(name, name === 'last' ? 0 : 1 + Number(name.slice(1))))
    return this.driver.append(this.driver.epoch, records)
  }

  /** With `kill` the process is gone, but the machine keeps running. */
  crash(kind: 'kill' | 'power-cut', downMs: number): void {
    if (this.#isDown || this.#world.isHealed) return
    const { outcome, random, agenda } = this.#world
    if (kind === 'kill') outcome.kills++
    else outcome.powerCuts++
    this.disk = kind === 'kill' ? this.disk.afterProcessKill() : this.disk.afterPowerCut(random)
    this.#isDown = true
    this.end()
    agenda.after(downMs, () => this.#comeBack())
  }

  /** This is a clean shutdown, in which a leader resigns. */
  restart(): void {
    const { driver, run } = this
    if (driver === null || this.#isPaused) return
    driver.close().then(() => {
      if (run !== this.run) return
      this.end()
      this.start()
    })
  }

  pause(forMs: number): void {
    this.#isPaused = true
    this.#world.agenda.after(forMs, () => this.#resume())
  }

  heal(): void {
    this.#resume()
    this.#comeBack()
  }

  /** From now on, whatever the node's process still does is ignored. */
  end(): void {
    const { driver } = this
    this.run++
    this.driver = null
    this.leads = false
    this.listens = false
    driver?.halt().catch(() => undefined)
  }

  #comeBack(): void {
    if (!this.#isDown) return
    this.#isDown = false
    this.start()
  }

  #resume(): void {
    this.#isPaused = false
    for (const action of this.#backlog.splice(0)) action()
  }

  #env(): Env {
    const { agenda, random } = this.#world
    return {
      disk: this.disk,
      clock: {
        nowMs: () => agenda.nowMs,
        wallMs: () => WALL_MS + agenda.nowMs,
        sleep: (ms) => this.sleep(ms),
      },
      random: { uint32: random, bytes: (count) => Uint8Array.from({ length: count }, () => random()) },
    }
  }
}
