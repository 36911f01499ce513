// One partition is mirrored, and then promoted or failed over, while leaders change on both sides and reports, metadata
// and changes come late. The copy, the phases, the commits, the controller and the producer state are the product's.
// Brokers are models.

import { ok } from 'node:assert'
import { SEQUENCE_DUPLICATE } from '../../../../src/base/model/append-results.ts'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { fingerprintOf } from '../../../../src/base/wire/batch-fingerprint.ts'
import { batchProducerId } from '../../../../src/base/wire/record-batch.ts'
import { noChange } from '../../../../src/cluster/controller/partition-change.ts'
import { alterMirrors } from '../../../../src/features/mirror/controller/mirrors.ts'
import { MIRROR_RULES } from '../../../../src/features/mirror/controller/rules.ts'
import { allMirrors } from '../../../../src/features/mirror/metadata/mirrors.ts'
import {
  changeOf,
  isCopying,
  type MirrorState,
  type MirrorTopic,
  NEVER_MIRRORED,
  NEW_LINK,
  type PartitionReport,
  type TopicChange,
} from '../../../../src/features/mirror/model/mirror.ts'
import { CopiedCommits } from '../../../../src/features/mirror/service/commits.ts'
import { PartitionCopy } from '../../../../src/features/mirror/service/partition-copy.ts'
import { hasReachedTargets, newState, nextChange } from '../../../../src/features/mirror/service/phases.ts'
import { MirrorPolicy } from '../../../../src/features/mirror/shard/mirror-policy.ts'
import { SEQUENCE_OK } from '../../../../src/storage/log/producers/producer-state.ts'
import { lastEpochOf } from '../../../../src/storage/log/producers/transaction-marker.ts'
import { ClusterPlay } from '../../../cluster/controller/cluster-play.ts'
import { uuid } from '../../../cluster/metadata/records.ts'
import { batchOf } from '../../../kit/batches.ts'
import { Random } from '../../../kit/random.ts'
import { Replica } from './replicas.ts'
import { MARKER_MS, markerAt, PRODUCERS, SourceLog, viewOf } from './source-log.ts'

/** These bugs are built into the model of the shard. */
export type Bug = 'ignores followers' | 'writes no markers'

export class World {
  readonly #seed: number
  readonly #bug: Bug | undefined
  readonly #random: Random
  readonly #source: SourceLog
  readonly #play = new ClusterPlay({ rules: [MIRROR_RULES] }).join(1, 2, 3).topic(1, [1, 2, 3])
  readonly #replicas = [new Replica(), new Replica(), new Replica()]
  readonly #commits = new CopiedCommits()
  /**
   * No comparison can see a divergence that deletion or compaction has removed, so those have histories of their own.
   */
  readonly #isUnclean: boolean
  readonly #skipsDeleted: boolean
  readonly #cleansTransactions: boolean
  readonly #counts = {
    appended: 0,
    restarts: 0,
    elections: 0,
    stops: 0,
    stale: 0,
    promotions: 0,
    failovers: 0,
    aborted: 0,
  }
  #leader!: Replica
  #copy!: PartitionCopy
  /** The state and the epoch that the leader knows. */
  #known!: { state: MirrorState; leaderEpoch: number }
  #report: PartitionReport | undefined
  readonly #changes: TopicChange[] = []
  #nowMs = 1000

  constructor(seed: number, _climate?: unknown, bug?: Bug) {
    this.#seed = seed
    this.#bug = bug
    this.#random = new Random(seed)
    this.#source = new SourceLog(this.#random)
    this.#isUnclean = this.#random.chance(4)
    this.#skipsDeleted = this.#random.chance(2)
    this.#cleansTransactions = !this.#isUnclean && this.#random.chance(3)
  }

  run() {
    try {
      this.#history()
      return this.#counts
    } catch (cause) {
      throw new Error(`seed ${this.#seed}: ${(cause as Error).message}`, { cause })
    }
  }

  #history(): void {
    const random = this.#random
    const source = this.#source
    for (let i = random.below(60); i > 0; i--) this.#stepSource(false)
    const fromMs = !this.#isUnclean && random.chance(4) ? random.below(40) : -1
    this.#submit(
      changeOf(
        { name: 't1', topicId: uuid(1), partitionCount: 1, state: NEVER_MIRRORED },
        newState({ ...NEW_LINK, fromMs }, 't1', ''),
      ),
    )
    this.#elect()
    for (let i = 100 + random.below(400); i > 0; i--) random.chance(3) ? this.#stepSource(true) : this.#stepMirror()
    let isPlanned = !this.#isUnclean && random.chance(2)
    if (isPlanned) {
      for (const id of PRODUCERS) source.endTransaction(id)
      source.highWatermark = source.end
    }
    this.#submit(
      changeOf(this.#topic, isPlanned ? { phase: 'promoting', targets: [source.end] } : { phase: 'stopping' }),
    )
    if (!isPlanned && random.chance(2)) this.#loseLeaderWithRecords()
    for (let step = 0; this.#topic.state.phase !== 'writable'; step++) {
      const { phase, findings } = this.#topic.state
      ok(step < 20_000, `the topic stays ${phase}`)
      if (phase === 'promoting' && findings.length > 0)
        isPlanned = !this.#submit(changeOf(this.#topic, { phase: 'stopping' }))
      if (!isPlanned && random.chance(3)) this.#stepSource(true)
      this.#stepMirror()
    }
    this.#counts[isPlanned ? 'promotions' : 'failovers']++
    ok(!isPlanned || this.#topic.state.copiedEnds[0] === source.end, 'a promotion has lost records')
    this.#checkWritable()
  }

  get #topic(): MirrorTopic {
    return allMirrors(this.#play.committed).topics[0]!
  }

  #submit(change: TopicChange): boolean {
    const topics = [{ ...change, newId: '' }]
    const { error } = this.#play.decide(alterMirrors, { links: [], topics }).result[0]!
    if (error !== null) this.#counts.stale++
    return error === null
  }

  #stepSource(isMirrored: boolean): void {
    const source = this.#source
    const event = this.#random.below(20)
    if (event < 8) source.produce()
    else if (event < 11) source.endTransaction(2 + this.#random.below(2))
    else if (event < 17) source.highWatermark = source.end
    else if (event === 17) {
      source.elect(this.#isUnclean && this.#random.chance(3))
      if (isMirrored) this.#copy.requireVerification()
    } else if (!this.#isUnclean) event === 18 ? source.deleteSome() : source.compact()
    if (this.#cleansTransactions && event >= 14) source.cleanTransactions(this.#nowMs)
  }

  #stepMirror(): void {
    const random = this.#random
    const event = this.#random.below(24)
    this.#nowMs += 10
    if (event < 9) this.#work()
    else if (event < 14) this.#replicate(random.oneOf(this.#replicas))
    else if (event < 16) this.#known.state = this.#topic.state
    else if (event < 19) this.#report = this.#reportOfLeader()
    else if (event < 21) this.#coordinate()
    else if (event < 23) for (const change of this.#changes.splice(random.below(2), 1)) this.#submit(change)
    else this.#elect()
  }

  /** Every replica is in the ISR. The controller fails over too. */
  #elect(): void {
    const index = this.#random.below(3)
    this.#play.commit([{ ...noChange(uuid(1), 0), leader: index + 1 }])
    this.#play.failOver()
    this.#counts.elections++
    this.#leader = this.#replicas[index]!
    this.#known = { state: this.#topic.state, leaderEpoch: this.#play.partition().leaderEpoch }
    for (const replica of this.#replicas) replica.fetchedOffset = -1
    const last = this.#leader.batches.at(-1)
    const rules = {
      fromMs: this.#known.state.fromMs,
      skipsDeleted: this.#skipsDeleted,
      tombstoneMs: Number.POSITIVE_INFINITY,
      keptStart: -1,
      ...(this.#cleansTransactions && { markerMs: MARKER_MS }),
    }
    const fingerprint = last === undefined ? null : fingerprintOf(viewOf(last.bytes), last.next - 1)
    this.#copy = new PartitionCopy(this.#leader, () => rules, { fingerprint, timestampMs: last?.id ?? -1 }, this.#nowMs)
  }

  /** The next leader is settled at once, although its predecessor has a longer log. */
  #loseLeaderWithRecords(): void {
    for (const replica of [...this.#replicas, ...this.#replicas]) this.#replicate(replica)
    this.#source.produce()
    this.#source.highWatermark = this.#source.end
    this.#work()
    this.#elect()
  }

  #replicate(follower: Replica): void {
    follower.follow(this.#leader)
    this.#leader.highWatermark = Math.max(
      this.#leader.highWatermark,
      Math.min(...this.#replicas.map(({ fetchedOffset }) => fetchedOffset)),
    )
  }

  #work(): void {
    const leader = this.#leader
    const copy = this.#copy
    const source = this.#source
    const { state } = this.#known
    if (state.phase === 'aborting' && this.#bug !== 'writes no markers') {
      for (const { producerId } of this.#openIn(leader))
        leader.append({
          bytes: markerAt(leader.endOffset, producerId, false, 0),
          base: leader.endOffset,
          next: leader.endOffset + 1,
          id: -1,
          previous: -1,
        })
    }
    if (!isCopying(state) || copy.stopReason !== null || state.findings.some(({ isStop }) => isStop)) return
    if (copy.needsRange) copy.onRange(source.start, source.highWatermark, source.offsetAt(copy.wantedTimeMs))
    else this.#fetch()
    if (copy.stopReason === null) return
    this.#counts.stops++
    const hasDiverged = this.#isUnclean && !source.batches.some(({ id }) => id === leader.batches.at(-1)?.id)
    const hasLostTransaction = this.#openIn(leader).some(({ producerId, firstOffset }) =>
      source.batches.every(
        ({ bytes, base }) =>
          base < firstOffset || base >= leader.endOffset || batchProducerId(viewOf(bytes), 0) !== producerId,
      ),
    )
    ok(
      hasDiverged || hasLostTransaction || source.start > leader.endOffset,
      `it stops without a cause: ${copy.stopReason}`,
    )
  }

  #fetch(): void {
    const leader = this.#leader
    const copy = this.#copy
    const source = this.#source
    const { endOffset } = this.#leader
    const fetched = source.fetch(copy.fetchOffset)
    if (fetched === null) return void copy.onOutOfRange()
    const step = copy.onFetched(fetched, this.#nowMs)
    if (step?.kind === 'restart') {
      ok(step.offset < endOffset || endOffset === 0 || copy.loss !== null, 'records are skipped in silence')
      this.#counts.restarts++
      leader.restart(step.offset)
      for (const replica of this.#replicas) replica.fetchedOffset = -1
    } else if (step !== null) {
      let position = step.startPosition
      // The log may have no room for all of them.
      for (const batch of fetched.batches.slice(step.startPosition > 0 ? 1 : 0, 1 + this.#random.below(8))) {
        if (position >= step.endPosition) break
        position += batch.bytes.length
        ok(batch.base >= leader.endOffset, 'a batch overlaps the log')
        const passesMarker = leader.batches.some(({ id }) => {
          const markerOffset = source.markerOffsets.get(id) ?? -1
          return markerOffset >= leader.endOffset && markerOffset < batch.base
        })
        ok(!this.#cleansTransactions || !passesMarker, 'the log passes a marker that it lacks')
        ok(
          !this.#isUnclean || batch.previous === (leader.batches.at(-1)?.id ?? 0),
          'the log mixes two histories of the source',
        )
        leader.append(batch)
        this.#counts.appended++
      }
      copy.onAppended(fetched.records, step.startPosition, endOffset, this.#nowMs)
    }
    leader.logStartOffset = Math.max(leader.logStartOffset, copy.startOffset)
    const { fromMs } = this.#known.state
    ok(fromMs >= 0 || leader.logStartOffset <= source.start, "the log start passes the source's")
    const missing = source.batches.find(
      ({ base, id }) => id >= fromMs && base < leader.endOffset && !leader.batches.some((each) => each.id === id),
    )
    ok(this.#isUnclean || missing === undefined, `the batch at offset ${missing?.base} is missing`)
  }

  #openIn(replica: Replica) {
    return Array.from(replica.recover(this.#known.state).transactions?.open ?? [], ({ producerId, firstOffset }) => ({
      partition: 0,
      producerId,
      firstOffset,
    }))
  }

  #reportOfLeader(): PartitionReport {
    const { logStartOffset: startOffset, highWatermark, endOffset } = this.#leader
    const copy = this.#copy
    const { state, leaderEpoch } = this.#known
    const open = state.phase === 'mirroring' ? [] : this.#openIn(this.#leader)
    const areLevel =
      this.#bug === 'ignores followers' || this.#replicas.every(({ fetchedOffset }) => fetchedOffset === endOffset)
    const isDone = state.phase !== 'aborting' || open.length === 0 || this.#bug === 'writes no markers'
    return {
      topicId: uuid(1),
      partition: 0,
      version: state.version,
      leaderEpoch,
      startOffset,
      highWatermark,
      open,
      problem: null,
      ...copy.lag(this.#nowMs),
      isVerified: copy.isVerified,
      isSettled: isDone && areLevel && highWatermark === endOffset,
      findings: [copy.loss, copy.stopReason].flatMap((text, i) =>
        text ? { partition: 0, isStop: i === 1, text } : [],
      ),
    }
  }

  #coordinate(): void {
    const report = this.#report
    const topic = { ...this.#topic, reports: [report] }
    const change = hasReachedTargets(topic) ? changeOf(topic, { phase: 'stopping' }) : nextChange(topic)
    if (change !== null && this.#changes.push(change) > 3) this.#changes.shift()
    if (!report?.isVerified) return
    ok((report.lagRecords ?? 0) >= 0, 'the lag is negative')
    ok(
      this.#commits.offsetFor(this.#source.highWatermark, -1, false, report) <= report.highWatermark,
      'a commit exceeds the high watermark',
    )
  }

  /** Each replica leads in turn. New producers have the ids and the sequences of mirrored ones. */
  #checkWritable(): void {
    const { state } = this.#topic
    for (const change of this.#changes) ok(!this.#submit(change), 'a late change is accepted')
    this.#counts.aborted += state.aborted.length
    for (const replica of this.#replicas) {
      ok(replica.endOffset === state.localStarts[0], 'a replica ends elsewhere than the promotion says')
      ok(this.#openIn(replica).length === 0, 'a transaction stays open')
      ok(
        replica.batches.every(({ id, base }) => id < 0 === base >= state.copiedEnds[0]!),
        'the end of the copy is wrong',
      )
    }
    for (const producerId of PRODUCERS) {
      const replica = this.#random.oneOf(this.#replicas)
      const verdict = () => {
        const log = replica.recover(state)
        new MirrorPolicy(state).setCopiedProducersAside(log)
        return lastEpochOf(log, producerId) > 0
          ? ErrorCode.InvalidProducerEpoch
          : log.checkSequence(producerId, 0, 0, 1, false)
      }
      ok(verdict() === SEQUENCE_OK, 'a new producer is taken for a mirrored one')
      const base = replica.endOffset
      replica.append({
        bytes: batchOf(['new'], { baseOffset: base, producerId, producerEpoch: 0, baseSequence: 0 }),
        base,
        next: base + 1,
        id: -1,
        previous: -1,
      })
      ok(verdict() === SEQUENCE_DUPLICATE, 'a retry is not recognised')
      for (const each of this.#replicas) each.follow(replica)
    }
  }
}
