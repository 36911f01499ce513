// Drives the quorum on one node: it feeds events to the machine (quorum-machine.ts), and carries out the effects in
// order. A lone node is a quorum too, without timers and connections.
//
//   proposals.ts            the records that a leader has to write
//   quorum-store.ts         the disk, and the handover of committed batches
//   connections-driver.ts   requests to the other nodes
//
// The control thread owns the driver. All effects of an event are carried out before the next event. Only writes of the
// log complete in the background.
//
// Invariants: `onCommitted` gets every batch exactly once, in offset order, and only after it is committed. The promise
// of an append resolves after that. The first disk error is final: every append, then and later, rejects with it, and
// `failed` resolves to it. Nothing is retried.

import { nextTurn } from '../../base/lib/timers.ts'
import { within } from '../../base/lib/within.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { Client } from '../../client/client.ts'
import { Alarm } from './alarm-driver.ts'
import { type ConnectToNode, QuorumConnections } from './connections-driver.ts'
import { markSingleNode } from './first-controller.ts'
import type { QuorumEffect, QuorumEvent } from './machine/quorum-border.ts'
import { describeQuorum, type QuorumDescription } from './machine/quorum-description.ts'
import type { QuorumMachine } from './machine/quorum-machine.ts'
import type {
  ChangeVotersRequest,
  ChangeVotersResponse,
  QuorumRequest,
  QuorumResponse,
} from './machine/quorum-messages.ts'
import {
  type Destination,
  DYNAMIC_VOTERS,
  isSameEndpoints,
  isSameReplica,
  STATIC_VOTERS,
  SUPPORTED_KRAFT_VERSIONS,
  type Voter,
  withKraftVersions,
} from './machine/replicas.ts'
import type { SnapshotId } from './machine/snapshot-id.ts'
import { VoterSearch } from './machine/voter-search.ts'
import type { FetchedRecords } from './messages/fetch.ts'
import { NodeStopsError } from './node-stops.ts'
import { BATCH_RECORDS_MAX, NotLeaderError, Proposals } from './proposals.ts'
import type { QuorumDriverOptions, QuorumLeader } from './quorum-options.ts'
import { bootstrapServers, controllerListener, LOST_LOG, machineAt, noteLostLog, QUORUM_TIMES } from './quorum-start.ts'
import { MetadataCopies } from './store/copies/metadata-copies.ts'
import { LocalSnapshots } from './store/local-snapshots.ts'
import { unmarkLostLog } from './store/lost-log.ts'
import { makeSnapshot } from './store/make-snapshot.ts'
import { storePastVote } from './store/past-vote.ts'
import { QuorumStore } from './store/quorum-store.ts'
import type { BatchContent } from './store/record-batches.ts'
import { MetadataEncoder } from './store/record-codec.ts'
import { namesVoters, type RecoveredMetadata, recoverMetadata } from './store/recovery.ts'
import { VoterAddresses } from './voter-addresses-driver.ts'

const OBSOLETE_VOTERS =
  'the metadata log names the controllers, so controller.quorum.voters has no effect any more: ' +
  'name some of them in controller.quorum.bootstrap.servers instead'
/** While this many records wait for an fsync, no further batch is appended. */
const UNSYNCED_RECORDS_MAX = 10_000
/** A stopping leader waits this long for the responses to EndQuorumEpoch. */
const RESIGNATION_MS = 1000

interface PendingResponse {
  resolve(response: QuorumResponse): void
  reject(error: Error): void
}

/** A task runs between events, and may return an event itself. */
type Task = () => Promise<QuorumEvent | null>

export class QuorumDriver {
  /** Resolves, never rejects, when the node can no longer keep its log. */
  readonly failed: Promise<Error>
  readonly #options: QuorumDriverOptions
  readonly #machine: QuorumMachine
  readonly #store: QuorumStore
  readonly #snapshots: LocalSnapshots
  readonly #connections: QuorumConnections
  readonly #addresses: VoterAddresses
  readonly #search: VoterSearch
  readonly #encoder: MetadataEncoder
  readonly #proposals = new Proposals()
  readonly #alarm: Alarm
  readonly #events: (QuorumEvent | Task)[] = []
  /** The requests of other nodes that have no response yet, by ticket. */
  readonly #pending = new Map<number, PendingResponse>()
  #lastTicket = 0
  /** The log's writer has fsynced records that the machine has not heard of. */
  #hasSynced = false
  /** This node's term, until it is announced. That happens when everything before its first command is committed. */
  #term: QuorumLeader | null = null
  /** The offset that the term's first command will get. */
  #termFrom = 0
  /** The snapshot that is being made. */
  #snapshotting: Promise<void> = Promise.resolve()
  #isCurrent = false
  #isRunning = false
  #running: Promise<void> = Promise.resolve()
  #failure: Error | null = null
  #isStopped = false
  readonly #firstFailure = Promise.withResolvers<Error>()

  private constructor(
    options: QuorumDriverOptions,
    recovered: RecoveredMetadata,
    machine: QuorumMachine,
    copies: MetadataCopies,
  ) {
    const { env, crc32c, self, clusterId, cluster, times = QUORUM_TIMES } = options
    this.#options = options
    this.#machine = machine
    this.#addresses = new VoterAddresses(env.clock, (voter) => this.#probe(voter))
    this.#encoder = new MetadataEncoder(crc32c)
    this.failed = this.#firstFailure.promise
    this.#store = new QuorumStore(
      {
        env,
        crc32c,
        nodeId: self.id,
        mend: () => copies.mend(),
        onCommitted: (batch) => options.onCommitted(batch),
        onSnapshot: (snapshot) => options.onSnapshot(snapshot),
        onSynced: () => {
          this.#hasSynced = true
          this.#wake()
        },
        onFailed: (error) => this.#fail(error),
      },
      recovered,
    )
    this.#snapshots = new LocalSnapshots({
      env,
      log: recovered.log,
      lastEnd: this.#store.handedEnd,
      isAlone: cluster === null,
      logBytesMax: options.snapshotLogBytes,
      make: async (task) => {
        await this.#storePastVote()
        return options.makeSnapshot?.(task) ?? makeSnapshot(env.disk, crc32c, task)
      },
    })
    this.#alarm = new Alarm(env.clock, () => this.#push({ type: 'time' }))
    this.#search = new VoterSearch(self, cluster?.endpoints ?? [], bootstrapServers(cluster?.bootstrap ?? []))
    this.#connections = new QuorumConnections({
      cluster: { clusterId, listenerName: controllerListener(cluster) },
      nodeId: self.id,
      timeoutMs: times.requestTimeoutMs,
      crc32c,
      connect: options.connect ?? connectTo,
      clock: env.clock,
      isLeaderHeard: () => machine.isLeaderHeard,
      onProblem: (what) => options.onProblem?.(what),
    })
  }

  /**
   * A lone node has started when it leads and the whole log is handed over. A node of a cluster has started when it
   * takes part in the quorum; `onLeader` and `onCommitted` tell the rest.
   */
  static async start(given: QuorumDriverOptions): Promise<QuorumDriver> {
    const copies = new MetadataCopies(given)
    const options = { ...given, env: { ...given.env, disk: copies.disk } }
    await copies.mend()
    const isLogLost = await noteLostLog(options)
    const { env, logDirectory, crc32c, cluster, segmentBytesMax } = options
    const recovered = await recoverMetadata({
      disk: env.disk,
      logDirectory,
      crc32c,
      isFolded: cluster === null,
      ...(segmentBytesMax === undefined ? {} : { segmentBytesMax }),
    })
    let driver: QuorumDriver | null = null
    try {
      await options.onRecovered?.(recovered)
      driver = new QuorumDriver(options, recovered, machineAt(options, recovered, isLogLost), copies)
      await copies.renew()
      if (isLogLost && cluster?.isVoter) options.onProblem?.(LOST_LOG)
      if (cluster !== null && cluster.staticVoters !== null && namesVoters(recovered))
        options.onProblem?.(OBSOLETE_VOTERS)
      await markSingleNode(env.disk, recovered, cluster)
      await driver.#start()
      return driver
    } catch (error) {
      if (driver === null) await recovered.log.close()
      else await driver.halt()
      throw error
    }
  }

  get epoch(): number {
    return this.#machine.epoch
  }

  /** The offset that the next appended record gets, while this node leads. */
  get endOffset(): number {
    return this.#machine.endOffset + this.#proposals.queuedCount
  }

  /**
   * Resolves when the records, and all appended before them, are committed and handed over. Up to 10,000 records of
   * 8 MiB are one batch. More must be a metadata transaction, since a crash may separate them. Without records it
   * waits for the earlier ones. It rejects with a NotLeaderError if this node does not lead in `epoch` until then.
   */
  append(epoch: number, records: readonly AnyMetadataRecord[]): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const { role, endOffset } = this.#machine
    if (this.#isStopped || role !== 'leader' || epoch !== this.epoch) return Promise.reject(notLeading(epoch))
    const isAllHanded = !this.#proposals.hasQueued && this.#store.handedEnd === endOffset
    if (records.length === 0 && isAllHanded) return Promise.resolve()
    const committed = this.#proposals.add(records, endOffset)
    this.#wake()
    return committed
  }

  /** The level of kraft.version, which is 1 for a dynamic quorum. */
  get kraftVersion(): number {
    return this.#machine.hasDynamicVoters ? DYNAMIC_VOTERS : STATIC_VOTERS
  }

  /** Handles another node's request. Rejects if this node stops before it has a response. */
  handle(request: QuorumRequest): Promise<QuorumResponse> {
    const { role, hasDynamicVoters } = this.#machine
    if (request.type === 'fetch') this.#connections.onFetchOf(request.replica.id)
    // A static quorum takes no new voters or addresses, so it does not connect to them.
    const isChange =
      request.type === 'change-voters' && role === 'leader' && hasDynamicVoters && this.#options.cluster !== null
    if (isChange && request.change === 'add') return this.#handleAddVoter(request)
    if (isChange && request.change === 'update') return this.#handleUpdateVoter(request)
    return this.#handle((ticket) => ({ type: 'request', ticket, request }))
  }

  /** Resolves to a line for each live voter that this leader does not reach. */
  async addressProblems(): Promise<string[]> {
    const { self, env, cluster, times = QUORUM_TIMES } = this.#options
    if (this.#machine.role !== 'leader' || cluster === null) return []
    const live = this.describe().voters.filter(
      ({ id, fetchedAtMs }) => id !== self.id && env.clock.wallMs() - fetchedAtMs < times.fetchTimeoutMs,
    )
    const isRefused = !isSameEndpoints(this.#machine.ownEndpoints, cluster.endpoints)
    const own = isRefused
      ? [`node ${self.id} keeps its old controller address, because it was not reached at the one that it advertises`]
      : []
    return [...own, ...(await this.#addresses.problemsOf(live))]
  }

  /** Upgrades to a dynamic quorum, kraft.version 1. `isTrial` only validates. */
  async nameVoters(isTrial: boolean): Promise<ChangeVotersResponse> {
    return (await this.#handle((ticket) => ({ type: 'name-voters', ticket, isTrial }))) as ChangeVotersResponse
  }

  /** Appends to `message` why this node hears no leader, if it hears none and knows why. */
  explain(message: string): string {
    const { isLeaderHeard, hasLostLog } = this.#machine
    if (isLeaderHeard) return message
    const own = hasLostLog && this.#options.cluster?.isVoter ? [LOST_LOG] : []
    return [message, ...own, ...this.#connections.problems].join('; ')
  }

  describe(): QuorumDescription {
    return describeQuorum(this.#machine, this.#options.self, this.#options.env.clock)
  }

  /** A leader resigns first, and tells the other voters. A lone node waits for what was appended. */
  async close(): Promise<void> {
    const { cluster, env } = this.#options
    if (this.#machine.role === 'leader' && !this.#isStopped) {
      if (cluster === null) await this.append(this.epoch, []).catch(() => undefined)
      else {
        this.#push({ type: 'resign' })
        await this.#running
        await within(RESIGNATION_MS, this.#connections.idle(), { clock: env.clock })
      }
    }
    await this.#snapshotting
    await this.#running
    await this.halt()
  }

  /** Stops as a crash would, without telling the other nodes. */
  async halt(): Promise<void> {
    this.#stop(new NodeStopsError())
    await this.#running
    await this.#snapshotting
    await this.#store.close()
  }

  #handle(eventOf: (ticket: number) => QuorumEvent): Promise<QuorumResponse> {
    if (this.#isStopped) return Promise.reject(new NodeStopsError())
    const ticket = ++this.#lastTicket
    return new Promise((resolve, reject) => {
      this.#pending.set(ticket, { resolve, reject })
      this.#push(eventOf(ticket))
    })
  }

  /** A new voter must be reachable, and must support a dynamic quorum. */
  async #handleAddVoter(request: ChangeVotersRequest): Promise<QuorumResponse> {
    const { voter } = request
    const isKnown = this.#machine.voters.some(({ id }) => id === voter.id)
    const versions = isKnown ? SUPPORTED_KRAFT_VERSIONS : await this.#connections.kraftVersionsOf(voter)
    if (versions === null)
      return this.#refusal(ErrorCode.RequestTimedOut, `New voter ${voter.id} is not ready to receive requests`)
    const checked = { ...request, voter: withKraftVersions(voter, versions) }
    return this.#handle((ticket) => ({ type: 'request', ticket, request: checked }))
  }

  async #handleUpdateVoter(request: ChangeVotersRequest): Promise<QuorumResponse> {
    const logged = this.#machine.voters.find((each) => isSameReplica(each, request.voter))
    const isMoved = logged !== undefined && !isSameEndpoints(logged.endpoints, request.voter.endpoints)
    const refusal = isMoved ? await this.#addresses.refusalOf(request.voter, logged) : null
    if (refusal === null) return this.#handle((ticket) => ({ type: 'request', ticket, request }))
    this.#options.onProblem?.(refusal.message)
    return this.#refusal(refusal.error, refusal.message)
  }

  #refusal(error: ErrorCode, message: string): QuorumResponse {
    const { epoch, leaderId } = this.#machine
    return { type: 'change-voters', error, epoch, leaderId, leaderEndpoints: [], message }
  }

  /** BeginQuorumEpoch names its voter, so any other node at the address rejects it. */
  async #probe(voter: Voter): Promise<string | null> {
    const { role, epoch, leaderId, ownEndpoints: leaderEndpoints } = this.#machine
    if (role !== 'leader') return 'the leader has changed'
    return this.#connections.probe(voter, { type: 'begin-epoch', epoch, leaderId, leaderEndpoints, voter })
  }

  async #start(): Promise<void> {
    this.#push(async () => {
      const effects: QuorumEffect[] = []
      this.#machine.start(this.#options.env.clock.nowMs(), effects)
      await this.#carryOutAll(effects)
      return null
    })
    if (this.#options.cluster !== null) return
    await this.append(this.epoch, [])
    await this.#store.writer.idle()
  }

  // ---- Events

  #push(event: QuorumEvent | Task): void {
    this.#events.push(event)
    this.#wake()
  }

  #wake(): void {
    if (this.#isRunning || this.#isStopped) return
    this.#isRunning = true
    this.#running = this.#run()
  }

  async #run(): Promise<void> {
    try {
      for (let next = this.#next(); next !== null; next = this.#next()) {
        const event = typeof next === 'function' ? await next() : next
        if (event !== null) await this.#step(event)
        // Many batches may have queued up during an fsync. Encoding all of them in one turn would delay heartbeats.
        if (event?.type === 'propose' && this.#proposals.queuedCount >= BATCH_RECORDS_MAX) await nextTurn()
      }
      if (!this.#isStopped) this.#alarm.set(this.#machine.nextDeadlineMs())
    } catch (error) {
      this.#fail(error as Error)
    }
    this.#isRunning = false
  }

  #next(): QuorumEvent | Task | null {
    if (this.#isStopped) return null
    if (this.#hasSynced) {
      this.#hasSynced = false
      return { type: 'synced', endOffset: this.#store.writer.syncedEnd }
    }
    return this.#events.shift() ?? this.#propose()
  }

  /**
   * Proposes the next batch once the one before it is on disk, so that the commands in between share one batch. Full
   * batches share an fsync instead.
   */
  #propose(): QuorumEvent | null {
    const { role, epoch, endOffset } = this.#machine
    const { writer } = this.#store
    if (!this.#proposals.hasQueued || role !== 'leader') return null
    const isFull = this.#proposals.queuedCount >= BATCH_RECORDS_MAX
    if (!writer.isIdle && !(isFull && endOffset - writer.syncedEnd < UNSYNCED_RECORDS_MAX)) return null
    const records = this.#proposals.take(this.#encoder, endOffset, epoch, this.#options.env.clock.wallMs())
    // The encoder's buffer is reused before these bytes are written.
    const content: BatchContent = { bytes: this.#encoder.finish().slice(), records }
    return { type: 'propose', epoch, recordCount: records.length, content }
  }

  async #step(event: QuorumEvent): Promise<void> {
    const effects: QuorumEffect[] = []
    this.#machine.step(event, this.#options.env.clock.nowMs(), effects)
    await this.#carryOutAll(effects)
    this.#store.forgetRead()
    const { leaderHighWatermark } = this.#machine
    if (leaderHighWatermark > 0 && this.#store.handedEnd >= leaderHighWatermark) this.#becomeCurrent()
  }

  #becomeCurrent(): void {
    if (this.#isCurrent || this.#isStopped) return
    this.#isCurrent = true
    this.#options.onCurrent?.()
  }

  // ---- Effects

  async #carryOutAll(effects: readonly QuorumEffect[]): Promise<void> {
    for (const effect of effects) {
      const done = this.#carryOut(effect)
      if (done !== undefined) await done
      if (this.#failure !== null) return
    }
  }

  /** Returns undefined if the effect is done at once, or completes in the background. */
  #carryOut(effect: QuorumEffect): Promise<void> | undefined {
    const store = this.#store
    switch (effect.type) {
      case 'persist':
        return store.persist(effect.state)
      case 'send':
        this.#send(effect.to, effect.ticket, effect.request)
        return undefined
      case 'response':
        return this.#respond(effect.ticket, effect.response)
      case 'respond-with-snapshot':
        return store.readSnapshot(effect).then((response) => this.#resolve(effect.ticket, response))
      case 'append':
        store.append(effect.batch)
        return undefined
      case 'append-leader-change':
        store.appendLeaderChange(effect)
        this.#termFrom = effect.endOffset
        return undefined
      case 'append-voters':
        store.appendVoters(effect)
        return undefined
      case 'truncate':
        return store.truncateTo(effect.to)
      case 'begin-snapshot':
        return store.beginSnapshot(effect.id)
      case 'write-snapshot':
        return store.writeSnapshot(effect.position, effect.bytes)
      case 'load-snapshot':
        return this.#takeSnapshot(effect.id)
      case 'commit':
        return this.#commit(effect.to)
      case 'caught-up':
        return unmarkLostLog(this.#options.env.disk, store.log.directory)
      case 'leader':
        this.#onLeader(effect)
        return undefined
      case 'fail':
        throw new Error(effect.reason)
    }
  }

  async #commit(to: number): Promise<void> {
    await this.#store.commit(to)
    const { handedEnd } = this.#store
    this.#proposals.commit(handedEnd)
    if (this.#term !== null && handedEnd >= this.#termFrom) {
      this.#becomeCurrent()
      this.#options.onLeader(this.#term)
      this.#term = null
    }
    if (this.#snapshots.isDue(handedEnd)) this.#snapshotting = this.#makeSnapshot(handedEnd)
  }

  #onLeader({ epoch, leaderId, endpoints }: QuorumLeader): void {
    const { self, onLeader } = this.#options
    const isSelf = leaderId === self.id
    this.#term = isSelf && this.#machine.role === 'leader' ? { epoch, leaderId, endpoints } : null
    if (this.#term !== null) return
    this.#proposals.reject(notLeading(epoch))
    onLeader({ epoch, leaderId: isSelf ? NO_BROKER : leaderId, endpoints: isSelf ? [] : endpoints })
  }

  async #send(destination: Destination, ticket: number, request: QuorumRequest): Promise<void> {
    const target = this.#search.targetOf(destination, request)
    const { response, isDead } = await this.#connections.send(target, request)
    this.#search.onResponse(destination, target, request, response, this.#machine.voters)
    if (!this.#isStopped) this.#push({ type: 'response', from: destination.id, ticket, response, isDead })
  }

  #respond(ticket: number, response: QuorumResponse): Promise<void> | undefined {
    if (response.type !== 'fetch' || response.recordsFrom < 0) {
      const records = new Uint8Array()
      this.#resolve(ticket, response.type === 'fetch' ? { ...response, records } : response)
      return undefined
    }
    return this.#store.read(response.recordsFrom).then((records) => this.#resolve(ticket, { ...response, records }))
  }

  #resolve(ticket: number, response: QuorumResponse | FetchedRecords): void {
    this.#pending.get(ticket)?.resolve(response)
    this.#pending.delete(ticket)
  }

  // ---- Snapshots

  async #storePastVote(): Promise<void> {
    const { env, cluster } = this.#options
    if (cluster?.isVoter) await storePastVote(env.disk, this.#store.log.directory, this.#machine.hadVote)
  }

  async #takeSnapshot(id: SnapshotId): Promise<void> {
    await this.#storePastVote()
    const { failure, voters } = await this.#store.takeSnapshot(id)
    if (failure !== null) {
      this.#options.onProblem?.(`the leader's snapshot cannot be loaded: ${failure}`)
      this.#events.unshift({ type: 'snapshot-rejected' })
      return
    }
    this.#snapshots.restartAt(id.endOffset)
    // This event goes first, because the machine must not continue with a log that is gone.
    this.#events.unshift({ type: 'snapshot-loaded', id, voters })
  }

  async #makeSnapshot(endOffset: number): Promise<void> {
    try {
      const id = await this.#snapshots.make(endOffset)
      if (id !== null) this.#push(() => this.#adoptSnapshot(id))
    } catch (error) {
      this.#options.onProblem?.(`no snapshot of the metadata could be made: ${(error as Error).message}`)
      this.#push(() => this.#store.mend().then(() => null))
    }
  }

  async #adoptSnapshot(id: SnapshotId): Promise<QuorumEvent | null> {
    const { log, writer } = this.#store
    // The leader's snapshot may have been loaded meanwhile.
    if (id.endOffset < log.startOffset) return null
    await writer.idle()
    await this.#snapshots.adopt(id)
    return { type: 'snapshot-made', id, startOffset: log.startOffset }
  }

  // ---- Stopping

  #fail(error: Error): void {
    if (this.#failure !== null) return
    this.#failure = error
    this.#stop(error)
    this.#firstFailure.resolve(error)
  }

  #stop(reason: Error): void {
    this.#isStopped = true
    this.#alarm.clear()
    this.#connections.close()
    this.#proposals.reject(this.#failure ?? notLeading(this.epoch))
    for (const { reject } of this.#pending.values()) reject(reason)
    this.#pending.clear()
  }
}

const connectTo: ConnectToNode = (address, clientId, timeoutMs) => Client.connect(address, { clientId, timeoutMs })

function notLeading(epoch: number): NotLeaderError {
  return new NotLeaderError(`this node does not lead the quorum in epoch ${epoch}`)
}
