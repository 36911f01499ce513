// The control plane of one node: its copy of the cluster's metadata and, while this node leads the quorum, the active
// controller. Owner: the control thread.
//
// The quorum delivers committed batches. Each is applied to `image`, and then passed to `onBatch` for the other
// threads.
//
// A command is decided at once, against the state that all earlier commands left. Its records go to the metadata log,
// and the command resolves when they are committed and applied. So a caller finds the effect of its command in this
// thread's image. A command that changes many partitions is decided in parts, one part for each turn of the event loop.
// Other commands wait for it, while heartbeats and votes go on.
//
// Invariants: commands resolve in order, except that an allocation of producer ids also waits for its mark. A
//             controller lives for one term: its uncommitted decisions are dropped when another node leads. After
//             `failed` every command rejects.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Env } from '../../../base/lib/env.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import { STRING_BYTES_MAX } from '../../../base/model/protocol-values.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { randomUuid } from '../../../base/model/uuid.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import type { CommandOf, CommandType, ResultOf } from '../../../cluster/controller/commands.ts'
import { Controller } from '../../../cluster/controller/controller.ts'
import type { ControllerSettings, Decision } from '../../../cluster/controller/state.ts'
import { avoidanceOf } from '../../../cluster/metadata/balance-state.ts'
import { type MetadataBatch, MetadataImage } from '../../../cluster/metadata/image.ts'
import type { JudgedSettings } from '../../../cluster/metadata/protections.ts'
import { isSecurityRecord } from '../../../cluster/metadata/security.ts'
import { loadSnapshot, type MetadataSnapshot } from '../../../cluster/metadata/snapshot-difference.ts'
import { Alarm } from '../../../cluster/raft/alarm-driver.ts'
import type { ClusterPlace } from '../../../cluster/raft/cluster-place.ts'
import type { ConnectToNode } from '../../../cluster/raft/connections-driver.ts'
import type { QuorumTimes } from '../../../cluster/raft/machine/quorum-node.ts'
import { NotLeaderError } from '../../../cluster/raft/proposals.ts'
import { QuorumDriver } from '../../../cluster/raft/quorum-driver.ts'
import type { QuorumLeader } from '../../../cluster/raft/quorum-options.ts'
import { CorruptLogError } from '../../../cluster/raft/store/log-scan.ts'
import type { SnapshotTask } from '../../../cluster/raft/store/make-snapshot.ts'
import type { RecoveredMetadata } from '../../../cluster/raft/store/recovery.ts'
import { ProducerIdMark } from '../directories/producer-id-mark.ts'
import { hasRescueNote, removeRescueNote } from '../directories/rescue-note.ts'
import { needsValidation, outlineOf, requireSupported } from '../metadata-guard.ts'
import { UncleanElections } from '../unclean-elections.ts'
import { firstRecords } from './first-records.ts'
import { LastKnownReplicas } from './last-known-replicas.ts'

/** The active controller of a cluster checks at least this often whether this thread has stalled, and for how long. */
const STALL_CHECK_MS = 1000
const STALL_MS = 500

export interface ControlPlaneOptions {
  readonly env: Env
  readonly logDirectory: string
  readonly nodeId: number
  readonly directoryId: Uuid
  readonly clusterId: string
  readonly crc32c: Crc32c
  /** kraft.version comes from the quorum. */
  readonly settings: Omit<ControllerSettings, 'kraftVersion'>
  /** The node's settings, for metadata-guard.ts. If omitted, only features are validated. */
  readonly guardedSettings?: JudgedSettings
  /** Null for a single node, which is its own quorum. */
  readonly cluster?: ClusterPlace | null
  /** See `QuorumDriverOptions`. */
  readonly hasRunBefore?: boolean
  /** If omitted, the quorum connects over sockets. */
  readonly connect?: ConnectToNode
  readonly times?: QuorumTimes
  readonly segmentBytesMax?: number
  readonly snapshotLogBytes?: number
  /** Writes a snapshot on another thread. If omitted, snapshots are written on this thread, in small steps. */
  readonly makeSnapshot?: (task: SnapshotTask) => Promise<boolean>
  /** Receives a warning for the node's log. It may be called often. */
  readonly onProblem?: (message: string) => void
  /** Called for a file that was missing or damaged, and that the node has mended. */
  readonly onMended?: (path: string) => void
  /** Called for each committed record that cannot be read, at every start until a snapshot has replaced it. */
  readonly onSetAside?: (message: string) => void
  /** Called on the active controller after an unclean election, which may have lost records. */
  readonly onUncleanElection?: (message: string) => void
  /** Receives, in order, every batch that is committed after `start` has resolved. The image has already applied it. */
  readonly onBatch?: (batch: MetadataBatch, image: MetadataImage) => void
  /** Receives the quorum's leader, as far as this node knows it. */
  readonly onLeader?: (leader: QuorumLeader) => void
}

interface Term {
  readonly epoch: number
  readonly controller: Controller
  /** Settles when the last part of a long command is decided, or a spoiled controller is replaced. Otherwise null. */
  deciding: Promise<void> | null
  /** The controller has decided its first command. */
  hasBegun: boolean
}

export class ControlPlane {
  /** The metadata as of the last committed record. */
  readonly image = new MetadataImage()
  readonly #options: ControlPlaneOptions
  /** The topics whose deletion was applied before `forgetDeletions`. */
  readonly deletedTopics: ReadonlySet<Uuid>
  #deleted: Set<Uuid> | null
  /** It is null after `forgetDeletions`, and on a single node, whose metadata does not change while it is down. */
  lastKnownReplicas: LastKnownReplicas | null = null
  #quorum: QuorumDriver | null = null
  #leader: QuorumLeader = { epoch: -1, leaderId: NO_BROKER, endpoints: [] }
  /** The number of quorum leader elections that this node has seen. */
  electionCount = 0
  readonly uncleanElections: UncleanElections
  /** Null unless this node is the active controller. */
  #term: Term | null = null
  /** Fires at the controller's next deadline. */
  readonly #alarm: Alarm
  /** The time at which the alarm is due. */
  #dueMs = Number.POSITIVE_INFINITY
  /** The bootstrap records, for a cluster whose metadata log is still empty. */
  #firstRecords: readonly AnyMetadataRecord[] = []
  /** The users of the local log, committed or not, or of the bootstrap records. */
  #localUsers: MetadataImage | null = null
  /** Null on a node that is no controller. */
  #producerIds: ProducerIdMark | null = null
  #isRescued = false
  #hasStarted = false
  /** The offset at which this node's broker last stopped leaving. See `QuorumOptions`. */
  #leavingUntil = -1
  /**
   * Resolves when the image first has all that the quorum has committed, and this node may run on it. Never rejects.
   */
  readonly current: Promise<void>
  /** Null once `current` has resolved. */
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

  /**
   * When this resolves, a quorum of one has all its metadata and leads. Any other node has the records that were
   * committed when it stopped, and follows.
   */
  static async start(options: ControlPlaneOptions): Promise<ControlPlane> {
    const { nodeId, directoryId, cluster = null } = options
    const plane = new ControlPlane(options)
    const quorum = await QuorumDriver.start({
      ...options,
      self: { id: nodeId, directoryId },
      cluster,
      onRecovered: (recovered) => plane.#onRecovered(recovered),
      onCurrent: () => plane.#onCurrent(),
      leavingUntil: () => plane.#leavingUntil,
      onCommitted: (batch) => {
        plane.lastKnownReplicas?.beforeBatch(plane.image, batch)
        plane.image.apply(batch)
        if (needsValidation(batch)) plane.#validate()
        plane.#onApplied(batch)
      },
      onSnapshot: (snapshot) => plane.#takeSnapshot(snapshot),
      onLeader: (leader) => plane.#onLeader(leader),
    })
    try {
      plane.#quorum = quorum
      await plane.#activate()
    } catch (error) {
      await quorum.close()
      throw error
    }
    plane.#hasStarted = true
    await plane.#markProducerIds()
    return plane
  }

  /** The leader epoch of the quorum. */
  get epoch(): number {
    return this.#leader.epoch
  }

  /** This node is the active controller. */
  get isActive(): boolean {
    return this.#term !== null
  }

  /** Whether the image has had all that the quorum has committed. */
  get isCurrent(): boolean {
    return this.#resolveCurrent === null
  }

  /**
   * The users that may log in. Controllers must log in to each other before they have a quorum, and so before their
   * images are current. Until then they go by what is on their own disks.
   */
  get loginMetadata(): MetadataImage {
    if (this.isCurrent && this.image.features.size > 0) this.#localUsers = null
    return this.#localUsers ?? this.image
  }

  get quorum(): QuorumDriver {
    if (this.#quorum === null) throw new Error('the control plane has not started')
    return this.#quorum
  }

  /** Resolves when this node can no longer keep its metadata: it must stop. Never rejects. */
  get failed(): Promise<Error> {
    return this.quorum.failed
  }

  /**
   * Rejects if the metadata log has failed, or with a NotLeaderError. An error of the command itself is part of the
   * result.
   */
  async submit<Type extends CommandType>(type: Type, command: CommandOf<Type>): Promise<ResultOf<Type>> {
    let term = this.#term
    for (; term !== null && term.deciding !== null; term = this.#term) await term.deciding.catch(() => undefined)
    if (term === null) throw new NotLeaderError('this node is not the active controller')
    if (type !== 'allocate-producer-ids') return this.#execute(term, type, command)
    const result = await this.#execute(term, type, command)
    await this.#markProducerIds()
    return result
  }

  /** Stops adding to `deletedTopics`, and drops `lastKnownReplicas`. Only the start needs them. */
  forgetDeletions(): void {
    this.lastKnownReplicas = null
    this.#deleted = null
  }

  /** Waits for the submitted commands. A leader resigns, and hands over to another voter. */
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
    const { discarded } = recovered.log
    if (discarded !== null) {
      this.#options.onProblem?.(
        `${discarded.path}: ${discarded.bytes} bytes from byte ${discarded.position} on are not intact, and are discarded. ` +
          'A crash has interrupted that write, or it is damaged: check the last change of topics, configs or ACLs',
      )
    }
    const { env, logDirectory, nodeId, crc32c, cluster = null, guardedSettings = null } = this.#options
    const outline = outlineOf(recovered)
    // The only voter has all the metadata that there is.
    const { voterIds } = recovered
    const isOnlyVoter = voterIds === null ? cluster?.isSoleController : voterIds.length === 1 && voterIds[0] === nodeId
    if (cluster === null || isOnlyVoter) requireSupported(outline, guardedSettings)
    // In a cluster the log may yet be truncated, so only a snapshot proves that the metadata has begun.
    const hasBegun = cluster === null ? outline.features.size > 0 : recovered.snapshot !== null
    if (!hasBegun) {
      this.#firstRecords = await firstRecords(env.disk, logDirectory, crc32c).catch((error) => {
        // The log has these records already.
        if (!(error instanceof CorruptLogError || isUnreadable(error)) || outline.features.size === 0) throw error
        this.#options.onProblem?.(`${error.message}. This node does without the file`)
        return []
      })
    }
    const ownBatches = recovered.batches.map(({ batch }) => batch)
    if (cluster !== null) this.lastKnownReplicas = new LastKnownReplicas(nodeId, ownBatches, recovered.log.endOffset)
    if (cluster?.isVoter === false) return
    if (cluster !== null) this.#localUsers = outline.features.size > 0 ? outline : securityOf(this.#firstRecords)
    this.#producerIds = await ProducerIdMark.open(env.disk, logDirectory, recovered)
    this.#isRescued = await hasRescueNote(env.disk, logDirectory)
  }

  /** Never rejects: producers get their ids even if the mark cannot be stored. */
  async #markProducerIds(): Promise<void> {
    await this.#producerIds?.raise(this.image.nextProducerId).catch((error: Error) => {
      this.#options.onProblem?.(
        `the allocated producer ids could not be stored beside the metadata log: ${error.message}`,
      )
    })
  }

  #onCurrent(): void {
    const resolve = this.#resolveCurrent
    this.#resolveCurrent = null
    this.#validate()
    resolve?.()
  }

  /** Throws before the other threads get metadata that this node must not run on. */
  #validate(): void {
    if (this.#resolveCurrent === null) requireSupported(this.image, this.#options.guardedSettings ?? null)
  }

  #onApplied(batch: MetadataBatch): void {
    for (const [offset, what] of batch.setAside ?? []) {
      this.#options.onSetAside?.(
        `the metadata record at offset ${offset} is set aside, because it has a string of more than ` +
          `${STRING_BYTES_MAX} bytes. It was ${what}, and has no effect. No other metadata is lost`,
      )
    }
    if (this.#deleted !== null) {
      for (const record of batch.records) if (record.type === 'RemoveTopicRecord') this.#deleted.add(record.topicId)
    }
    if (avoidanceOf(this.image, this.#options.nodeId) === 'leaving') this.#leavingUntil = Number.POSITIVE_INFINITY
    else this.#leavingUntil = Math.min(this.#leavingUntil, this.image.offset)
    if (!this.#hasStarted) return
    if (this.image.nextProducerId > (this.#producerIds?.value ?? Number.POSITIVE_INFINITY)) this.#markProducerIds()
    this.uncleanElections.onBatch(batch, this.image, this.isActive)
    this.#options.onBatch?.(batch, this.image)
  }

  /**
   * Passes the difference between image and snapshot to the other threads. While clients are served, it passes one part
   * for each turn.
   */
  #takeSnapshot(snapshot: MetadataSnapshot): Promise<void> | undefined {
    this.lastKnownReplicas?.beforeSnapshot(this.image, snapshot.offset)
    const batches = loadSnapshot(this.image, snapshot)
    const applyInTurns = async () => {
      for (const batch of batches) {
        // The last part brings the kept records, which are in no batch.
        if (!batch.isPart || needsValidation(batch)) this.#validate()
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
    if (this.#quorum !== null) this.#activate().catch(() => undefined)
  }

  /** If this node leads, makes it the active controller, and writes the bootstrap records of a new cluster. */
  async #activate(): Promise<void> {
    const { nodeId, env, logDirectory } = this.#options
    const { epoch, leaderId } = this.#leader
    if (leaderId !== nodeId) return
    const { endOffset } = this.quorum
    const settings = this.#controllerSettings()
    this.#dueMs = Number.POSITIVE_INFINITY
    const controller = new Controller(settings, epoch, this.image.copy(), endOffset, env.clock.nowMs())
    const term = { epoch, controller, deciding: null, hasBegun: false }
    this.#term = term
    const isRescued = this.#isRescued
    const producerIdMark = this.#producerIds?.value ?? 0
    await this.#execute(term, 'bootstrap', { records: this.#firstRecords, producerIdMark, isRescued })
    term.hasBegun = true
    this.#isRescued = false
    if (isRescued) await removeRescueNote(env.disk, logDirectory)
    if (this.image.security.users.size > 0)
      await this.submit('ensure-decoy-key', { key: randomUuid((count) => env.random.bytes(count)) })
    for (const rules of settings.rules ?? []) {
      const decider = rules.whenActive?.(this.image, () => randomUuid((count) => env.random.bytes(count)))
      if (decider) await this.submit('decide', decider)
    }
  }

  #controllerSettings(): ControllerSettings {
    const { quorum } = this
    return {
      ...this.#options.settings,
      voterIds: () => quorum.describe().voters.map(({ id }) => id),
      // kraft.version may rise within a term.
      get kraftVersion() {
        return quorum.kraftVersion
      },
    }
  }

  async #execute<Type extends CommandType>(term: Term, type: Type, command: CommandOf<Type>): Promise<ResultOf<Type>> {
    const { controller, epoch } = term
    const { records, result } = this.#decide(term, type, command)
    // This also waits if there are no records, because the result may depend on records that are not committed yet.
    const committed = this.quorum.append(epoch, records)
    if (controller.isUnfinished) {
      await Promise.all([committed, this.#decideRemaining(term)])
      await this.quorum.append(epoch, [])
    } else {
      this.#expire()
      await committed
    }
    return result
  }

  #decide<Type extends CommandType>(term: Term, type: Type, command: CommandOf<Type>): Decision<ResultOf<Type>> {
    try {
      return term.controller.execute(type, command, this.#options.env.clock.nowMs())
    } finally {
      this.#replaceIfSpoiled(term)
    }
  }

  /**
   * A new controller begins as after an election, once the records of the earlier commands are committed. One that
   * fails at its first command stays, since the next would do the same.
   */
  #replaceIfSpoiled(term: Term): void {
    if (!term.controller.isSpoiled || !term.hasBegun) return
    const replace = async () => {
      await this.quorum.append(term.epoch, [])
      if (this.#term === term) await this.#activate()
    }
    term.deciding = replace()
      .catch(() => undefined)
      .finally(() => (term.deciding = null))
  }

  /** Resolves when the last command is decided, or the term has ended. */
  #decideRemaining(term: Term): Promise<void> {
    const { controller, epoch } = term
    const decide = async () => {
      try {
        while (controller.isUnfinished && this.#term === term) {
          await nextTurn()
          // If the term has ended, the caller learns that from its final append.
          this.quorum.append(epoch, controller.nextPart()).catch(() => undefined)
        }
      } finally {
        term.deciding = null
        this.#replaceIfSpoiled(term)
      }
      this.#expire()
    }
    term.deciding = decide()
    return term.deciding
  }

  /**
   * Runs the controller's timeouts, such as fencing a broker whose session has expired. It handles one for each turn.
   */
  #expire(): void {
    const term = this.#term
    if (term === null || term.deciding !== null) return
    const { controller, epoch } = term
    const nowMs = this.#options.env.clock.nowMs()
    // A controller that has stalled must not fence healthy brokers for it.
    const lateMs = nowMs - this.#dueMs
    if (lateMs > STALL_MS) controller.sessions.extend(lateMs, nowMs)
    this.#dueMs = Number.POSITIVE_INFINITY
    const records = controller.expire(nowMs)
    // If this term ends first, the next controller sets its own deadlines.
    if (records.length > 0) this.quorum.append(epoch, records).catch(() => undefined)
    if (controller.isUnfinished) {
      this.#dueMs = nowMs
      this.#decideRemaining(term).catch(() => undefined)
      return
    }
    const waitMs = records.length > 0 ? 0 : Math.ceil(controller.nextDeadlineMs() - nowMs)
    // A single node has no deadline.
    if (waitMs === Number.POSITIVE_INFINITY) return
    const delayMs = Math.min(Math.max(1, waitMs), STALL_CHECK_MS)
    this.#dueMs = nowMs + delayMs
    this.#alarm.set(this.#dueMs)
  }
}

function securityOf(records: readonly AnyMetadataRecord[]): MetadataImage {
  const image = new MetadataImage()
  for (const record of records.filter(isSecurityRecord)) image.security.apply(record)
  return image
}
