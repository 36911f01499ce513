// The control plane of one node: its copy of the cluster's metadata, and the controller while this node leads the quorum. Owned by
// the control thread.
//
// The quorum hands over what is committed: it is applied to `image`, then handed to `onBatch` for the other threads.
//
// A command is decided at once, against everything decided before it; its records go to the log; when they are committed and
// applied, the command is answered. So whoever has an answer finds its effect in this thread's image. A command that changes many
// partitions is decided a part a turn of the loop, and others wait for it: heartbeats and votes go on meanwhile.
//
// Invariants: answers come in the order of the commands, but producer ids wait for their mark. A controller lives for one term: when
//             another node leads, what it had decided beyond what is committed goes with it. After `failed` no command is answered,
//             only rejected.

import type { CommandOf, CommandType, ResultOf } from '../../controller/commands.ts'
import { Controller } from '../../controller/controller.ts'
import type { ControllerSettings } from '../../controller/state.ts'
import type { Crc32c } from '../../lib/crc32c.ts'
import type { Env } from '../../lib/env.ts'
import { nextTurn } from '../../lib/timers.ts'
import { type MetadataBatch, MetadataImage } from '../../metadata/image.ts'
import type { JudgedSettings } from '../../metadata/protections.ts'
import { type MetadataSnapshot, takeSnapshot } from '../../metadata/snapshot-difference.ts'
import { NO_BROKER } from '../../model/ids.ts'
import type { Uuid } from '../../model/uuid.ts'
import { Alarm } from '../../raft/alarm-driver.ts'
import type { ClusterPlace } from '../../raft/cluster-place.ts'
import type { ConnectToPeer } from '../../raft/connections-driver.ts'
import type { QuorumTimes } from '../../raft/machine/quorum-node.ts'
import { NotLeaderError } from '../../raft/proposals.ts'
import { QuorumDriver, type QuorumLeader } from '../../raft/quorum-driver.ts'
import type { SnapshotTask } from '../../raft/store/make-snapshot.ts'
import type { RecoveredMetadata } from '../../raft/store/recovery.ts'
import type { AnyMetadataRecord } from '../../wire/metadata-record.ts'
import { ProducerIdMark } from '../directories/producer-id-mark.ts'
import { hasRescueNote, removeRescueNote } from '../directories/rescue-note.ts'
import { needsJudging, outlineOf, requireServed } from '../metadata-guard.ts'
import { UncleanElections } from '../unclean-elections.ts'
import { firstRecords } from './first-records.ts'

/** An active controller of a cluster looks so often at least whether this thread has stood still, and for how long. */
const PULSE_MS = 1000
const STANDSTILL_MS = 500

export interface ControlPlaneOptions {
  readonly env: Env
  readonly logDirectory: string
  readonly nodeId: number
  readonly directoryId: Uuid
  readonly clusterId: string
  readonly crc32c: Crc32c
  /** The quorum knows kraft.version. */
  readonly settings: Omit<ControllerSettings, 'kraftVersion'>
  /** The node's settings, for metadata-guard.ts. Not given: only features are judged. */
  readonly judged?: JudgedSettings
  /** Null: the node is a quorum of its own. */
  readonly cluster?: ClusterPlace | null
  /** Not given: over sockets. */
  readonly connect?: ConnectToPeer
  readonly times?: QuorumTimes
  readonly segmentBytesMax?: number
  readonly snapshotLogBytes?: number
  /** Makes snapshots on another thread. Not given: on this one, in small steps. */
  readonly makeSnapshot?: (task: SnapshotTask) => Promise<boolean>
  /** Something for the node's log. It may come often. */
  readonly onProblem?: (what: string) => void
  /** Told by the active controller: some records may be lost. */
  readonly onUncleanElection?: (what: string) => void
  /** Every batch committed after `start` resolved, in order; the image has it already. */
  readonly onBatch?: (batch: MetadataBatch, image: MetadataImage) => void
  /** Who leads the quorum, as far as this node knows. */
  readonly onLeader?: (leader: QuorumLeader) => void
}

interface Term {
  readonly epoch: number
  readonly controller: Controller
  /** Settles when the command that is decided in parts is decided. Null while there is none. */
  deciding: Promise<void> | null
}

export class ControlPlane {
  /** As of the last committed record. */
  readonly image = new MetadataImage()
  readonly #options: ControlPlaneOptions
  /** Topics whose deletion came by until `forgetDeletions`. */
  readonly deletedTopics: ReadonlySet<Uuid>
  #deleted: Set<Uuid> | null
  #quorum: QuorumDriver | null = null
  #leader: QuorumLeader = { epoch: -1, leaderId: NO_BROKER, endpoints: [] }
  /** Of a leader, as far as this node has heard of them. */
  electionCount = 0
  readonly uncleanElections: UncleanElections
  /** Null while another node leads, or nobody does. */
  #term: Term | null = null
  /** Rings when the controller has something to do by itself. */
  readonly #alarm: Alarm
  /** It should ring by then. */
  #dueMs = Number.POSITIVE_INFINITY
  /** For a cluster that has none. */
  #firstRecords: readonly AnyMetadataRecord[] = []
  /** Null on a node that is no controller. */
  #producerIds: ProducerIdMark | null = null
  #isRescued = false
  #hasStarted = false
  /** Resolves when the image first has all that the quorum has committed, and this node may run on it. Never rejects. */
  readonly current: Promise<void>
  /** Null when it has resolved. */
  #resolveCurrent: (() => void) | null = null

  private constructor(options: ControlPlaneOptions) {
    this.#options = options
    this.#alarm = new Alarm(options.env.clock, () => this.#expire())
    this.uncleanElections = new UncleanElections(options.onUncleanElection)
    this.#deleted = new Set()
    this.deletedTopics = this.#deleted
    this.current = new Promise((resolve) => {
      this.#resolveCurrent = resolve
    })
  }

  /** A quorum of one has all its metadata then, and leads. Any other node has what was committed when it stopped, and follows. */
  static async start(options: ControlPlaneOptions): Promise<ControlPlane> {
    const { nodeId, directoryId, cluster = null } = options
    const plane = new ControlPlane(options)
    const quorum = await QuorumDriver.start({
      ...options,
      self: { id: nodeId, directoryId },
      cluster,
      onRecovered: (recovered) => plane.#onRecovered(recovered),
      onCurrent: () => plane.#onCurrent(),
      onCommitted: (batch) => {
        plane.image.apply(batch)
        if (needsJudging(batch)) plane.#judge()
        plane.#onApplied(batch)
      },
      onSnapshot: (snapshot) => plane.#takeSnapshot(snapshot),
      onLeader: (leader) => plane.#onLeader(leader),
    })
    try {
      plane.#quorum = quorum
      await plane.#takeOffice()
    } catch (error) {
      await quorum.close()
      throw error
    }
    plane.#hasStarted = true
    await plane.#markProducerIds()
    return plane
  }

  /** Of the quorum's leader. */
  get epoch(): number {
    return this.#leader.epoch
  }

  /** This node is the active controller. */
  get isActive(): boolean {
    return this.#term !== null
  }

  get quorum(): QuorumDriver {
    if (this.#quorum === null) throw new Error('the control plane has not started')
    return this.#quorum
  }

  /** Resolves when this node can no longer keep its metadata: it must stop. Never rejects. */
  get failed(): Promise<Error> {
    return this.quorum.failed
  }

  /** Rejects if the log failed, or with a NotLeaderError; a refusal is an answer. */
  async submit<Type extends CommandType>(type: Type, command: CommandOf<Type>): Promise<ResultOf<Type>> {
    let term = this.#term
    for (; term !== null && term.deciding !== null; term = this.#term) await term.deciding.catch(() => undefined)
    if (term === null) throw new NotLeaderError('this node is not the active controller')
    if (type !== 'allocate-producer-ids') return this.#execute(term, type, command)
    const answer = await this.#execute(term, type, command)
    await this.#markProducerIds()
    return answer
  }

  /** Nothing is judged by `deletedTopics` any more: it grows no longer. */
  forgetDeletions(): void {
    this.#deleted = null
  }

  /** Waits for what was submitted. Who leads hands over. */
  async close(): Promise<void> {
    this.#alarm.clear()
    await this.#quorum?.close()
    await this.#producerIds?.settled()
    this.#term = null
  }

  /** Stops as a crash would. */
  async halt(): Promise<void> {
    this.#alarm.clear()
    this.#term = null
    await this.#quorum?.halt()
    await this.#producerIds?.settled()
  }

  async #onRecovered(recovered: RecoveredMetadata): Promise<void> {
    const { env, logDirectory, nodeId, crc32c, cluster = null, judged = null } = this.#options
    const outline = outlineOf(recovered)
    // The only voter has all the metadata that there is.
    const { voterIds } = recovered
    const isOnlyVoter = voterIds === null ? cluster?.isSoleController : voterIds.length === 1 && voterIds[0] === nodeId
    if (cluster === null || isOnlyVoter) requireServed(outline, judged)
    // In a cluster the log may yet be truncated, so only a snapshot proves that the metadata has begun.
    const hasBegun = cluster === null ? outline.features.size > 0 : recovered.snapshot !== null
    if (!hasBegun) this.#firstRecords = await firstRecords(env.disk, logDirectory, crc32c)
    if (cluster?.isVoter === false) return
    this.#producerIds = await ProducerIdMark.open(env.disk, logDirectory, recovered.log.endOffset)
    this.#isRescued = await hasRescueNote(env.disk, logDirectory)
  }

  /** Never rejects: producers get their ids although the mark could not be stored. */
  async #markProducerIds(): Promise<void> {
    await this.#producerIds?.raise(this.image.nextProducerId).catch((error: Error) => {
      this.#options.onProblem?.(`the allocated producer ids could not be noted beside the metadata: ${error.message}`)
    })
  }

  #onCurrent(): void {
    const resolve = this.#resolveCurrent
    this.#resolveCurrent = null
    this.#judge()
    resolve?.()
  }

  /** Throws before the other threads get metadata that this node must not run on. */
  #judge(): void {
    if (this.#resolveCurrent === null) requireServed(this.image, this.#options.judged ?? null)
  }

  #onApplied(batch: MetadataBatch): void {
    if (this.#deleted !== null) {
      for (const record of batch.records) if (record.type === 'RemoveTopicRecord') this.#deleted.add(record.topicId)
    }
    if (!this.#hasStarted) return
    if (this.image.nextProducerId > (this.#producerIds?.value ?? Number.POSITIVE_INFINITY)) this.#markProducerIds()
    this.uncleanElections.take(batch, this.image, this.isActive)
    this.#options.onBatch?.(batch, this.image)
  }

  /** The other threads get what is different. While clients are served, it is a part a turn. */
  #takeSnapshot(snapshot: MetadataSnapshot): Promise<void> | undefined {
    const batches = takeSnapshot(this.image, snapshot)
    const applyInTurns = async () => {
      for (const batch of batches) {
        // The last part brings the kept records, which are in no batch.
        if (!batch.isPart || needsJudging(batch)) this.#judge()
        this.#onApplied(batch)
        await nextTurn()
      }
    }
    if (this.#hasStarted) return applyInTurns()
    for (const batch of batches) this.#onApplied(batch)
    return undefined
  }

  #onLeader(leader: QuorumLeader): void {
    if (leader.leaderId !== NO_BROKER && leader.epoch > this.#leader.epoch) this.electionCount++
    this.#leader = leader
    this.#term = null
    this.#alarm.clear()
    this.#options.onLeader?.(leader)
    if (this.#quorum !== null) this.#takeOffice().catch(() => undefined)
  }

  /** If this node leads: it decides from now on, and gives a new cluster its first records. */
  async #takeOffice(): Promise<void> {
    const { nodeId, env, logDirectory } = this.#options
    const { epoch, leaderId } = this.#leader
    if (leaderId !== nodeId) return
    const { endOffset } = this.quorum
    const settings = this.#controllerSettings()
    this.#dueMs = Number.POSITIVE_INFINITY
    const controller = new Controller(settings, epoch, this.image.copy(), endOffset, env.clock.nowMs())
    const term = { epoch, controller, deciding: null }
    this.#term = term
    const isRescued = this.#isRescued
    const producerIdMark = this.#producerIds?.value ?? 0
    await this.#execute(term, 'bootstrap', { records: this.#firstRecords, producerIdMark, isRescued })
    this.#isRescued = false
    if (isRescued) await removeRescueNote(env.disk, logDirectory)
  }

  #controllerSettings(): ControllerSettings {
    const { quorum } = this
    return {
      ...this.#options.settings,
      // It may rise within a term.
      get kraftVersion() {
        return quorum.kraftVersion
      },
    }
  }

  async #execute<Type extends CommandType>(term: Term, type: Type, command: CommandOf<Type>): Promise<ResultOf<Type>> {
    const { controller, epoch } = term
    const { records, answer } = controller.execute(type, command, this.#options.env.clock.nowMs())
    // Without records too: what the answer rests on may be on its way to the disk.
    const committed = this.quorum.append(epoch, records)
    if (controller.isUnfinished) {
      await Promise.all([committed, this.#decideRest(term)])
      await this.quorum.append(epoch, [])
    } else {
      this.#expire()
      await committed
    }
    return answer
  }

  /** Resolves when the last command is decided, or the term has ended. */
  #decideRest(term: Term): Promise<void> {
    const { controller, epoch } = term
    const decide = async () => {
      try {
        while (controller.isUnfinished && this.#term === term) {
          await nextTurn()
          // Whoever waits for all of it learns that the term has ended.
          this.quorum.append(epoch, controller.goOn()).catch(() => undefined)
        }
      } finally {
        term.deciding = null
      }
      this.#expire()
    }
    term.deciding = decide()
    return term.deciding
  }

  /** Has the controller do what is due by itself, one thing a turn: it fences a broker that was not heard of. */
  #expire(): void {
    const term = this.#term
    if (term === null || term.deciding !== null) return
    const { controller, epoch } = term
    const nowMs = this.#options.env.clock.nowMs()
    // A controller that was slow, or stopped for a while, must not fence those that are well.
    const lateMs = nowMs - this.#dueMs
    if (lateMs > STANDSTILL_MS) controller.sessions.prolong(lateMs, nowMs)
    this.#dueMs = Number.POSITIVE_INFINITY
    const records = controller.expire(nowMs)
    // If this term ends first, the next has deadlines of its own.
    if (records.length > 0) this.quorum.append(epoch, records).catch(() => undefined)
    if (controller.isUnfinished) {
      this.#dueMs = nowMs
      this.#decideRest(term).catch(() => undefined)
      return
    }
    const waitMs = records.length > 0 ? 0 : Math.ceil(controller.nextDeadlineMs() - nowMs)
    // A node that is alone has no deadline.
    if (waitMs === Number.POSITIVE_INFINITY) return
    const pauseMs = Math.min(Math.max(1, waitMs), PULSE_MS)
    this.#dueMs = nowMs + pauseMs
    this.#alarm.set(this.#dueMs)
  }
}
