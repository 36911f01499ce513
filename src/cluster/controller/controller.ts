// The controller turns commands into metadata records and a result (KIP-631). Pure: no clock, no randomness, no I/O.
// The control thread owns it, and its driver (control-plane.ts) hands out the result only after the records are
// committed.
//
// There is one object for each epoch in which this node is the active controller. It begins with a copy of the
// committed metadata, and its image runs ahead of that: a command sees the effect of every command before it, so that
// many can share one fsync. When the node stops being active, uncommitted changes are dropped with the object.
//
// Invariants: the records of a command, or of each of its parts (state.ts), become visible together or not at all, as
// one batch or one transaction. `nextOffset` is the offset of the next record. Nothing else is decided between two
// parts. No record leaves this object unless it has been read back and applied: otherwise an UnstorableError is thrown.

import { assert } from '../../base/lib/assert.ts'
import { withoutCase } from '../../base/lib/letter-case.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { copyRecordsFor } from '../metadata/config-copies.ts'
import { type ImageCopy, MetadataImage } from '../metadata/image.ts'
import { alterPartition } from './alter-partition.ts'
import { applyMoves, markSlow } from './balance/moves.ts'
import { commitBarrier } from './barrier.ts'
import { bootstrap } from './bootstrap.ts'
import { BrokerSessions } from './broker-sessions.ts'
import type { BalanceHints, CommandOf, CommandType, ResultOf } from './commands.ts'
import { alterBrokerConfigs } from './configs/alter-broker-configs.ts'
import { alterGroupConfigs, alterSubscriptions } from './configs/alter-named-configs.ts'
import { alterTopicConfigs } from './configs/alter-topic-configs.ts'
import { createPartitions } from './create-partitions.ts'
import { createTopics } from './create-topics.ts'
import { deleteTopics } from './delete-topics.ts'
import { assignDirectories } from './directory-assignments.ts'
import { balanceLeaders, electLeaders, electUncleanLeaders, isFull } from './elections.ts'
import { updateFeatures } from './feature-updates.ts'
import { Judge } from './health/judge.ts'
import { brokerDied, fence, heartbeat } from './heartbeats.ts'
import { MetadataSizes } from './limits/metadata-sizes.ts'
import { readBack } from './limits/read-back.ts'
import { UnstorableError } from './limits/unstorable-error.ts'
import { changeLogDirs, renewLeaderships, unfenceBroker } from './lone-broker.ts'
import { noteDeletion, noteLoss } from './partition-notes.ts'
import { allocateProducerIds } from './producer-ids.ts'
import { alterReassignments } from './reassignments.ts'
import { registerBroker, registerController, unregisterBroker, unregisterController } from './registration.ts'
import { createAcls, deleteAcls } from './security/acls.ts'
import { alterClientQuotas } from './security/client-quotas.ts'
import { changeTokenExpiry, createToken, removeExpiredTokens } from './security/delegation-tokens.ts'
import { alterScramCredentials, ensureDecoyKey } from './security/scram-credentials.ts'
import type { Decider } from './state.ts'
import {
  type ControllerSettings,
  type ControllerState,
  type Decision,
  type Outcome,
  PART_RECORDS,
  PAUSE,
  type Parts,
} from './state.ts'
import { collisionKey } from './topic-names.ts'

const handlers: {
  readonly [Type in CommandType]: (
    state: ControllerState,
    command: CommandOf<Type>,
    nowMs: number,
  ) => Outcome<ResultOf<Type>>
} = {
  bootstrap,
  'register-broker': registerBroker,
  heartbeat,
  'broker-died': brokerDied,
  'unregister-broker': unregisterBroker,
  'unregister-controller': unregisterController,
  'register-controller': registerController,
  'alter-partition': alterPartition,
  'renew-leaderships': renewLeaderships,
  'unfence-broker': unfenceBroker,
  'change-log-dirs': changeLogDirs,
  'create-topics': createTopics,
  'delete-topics': deleteTopics,
  'create-partitions': createPartitions,
  'commit-barrier': commitBarrier,
  'alter-topic-configs': alterTopicConfigs,
  'alter-broker-configs': alterBrokerConfigs,
  'alter-group-configs': alterGroupConfigs,
  'alter-subscriptions': alterSubscriptions,
  'allocate-producer-ids': allocateProducerIds,
  'update-features': updateFeatures,
  'elect-leaders': electLeaders,
  'alter-reassignments': alterReassignments,
  'apply-moves': applyMoves,
  'mark-slow': markSlow,
  'assign-directories': assignDirectories,
  'create-acls': createAcls,
  'delete-acls': deleteAcls,
  'alter-scram-credentials': alterScramCredentials,
  'ensure-decoy-key': ensureDecoyKey,
  'note-loss': noteLoss,
  'note-deletion': noteDeletion,
  'alter-client-quotas': alterClientQuotas,
  'create-token': createToken,
  'change-token-expiry': changeTokenExpiry,
  'remove-expired-tokens': removeExpiredTokens,
  decide: (state, decider) => (decider as Decider<unknown>)(state),
}

export class Controller implements ControllerState {
  readonly image = new MetadataImage()
  readonly sizes = new MetadataSizes(this.image)
  readonly settings: ControllerSettings
  readonly sessions: BrokerSessions
  readonly judge: Judge
  readonly passes: ControllerState['passes'] = new Map()
  readonly hints: BalanceHints = { recovering: [], full: [], unfit: [], recalled: [], returnsLeaders: false }
  readonly missingReplicas = { mayBeDue: true }
  readonly #epoch: number
  readonly #collisionKeys = new Map<string, string>()
  readonly #namesWithoutCase = new Map<string, string>()
  #nextOffset: number
  #balanceMs: number
  #uncleanElectionMs: number
  #isSpoiled = false
  /** The command that still has parts to make. */
  #unfinished: { readonly parts: Parts; readonly onDecided: Outcome<unknown>['onDecided'] } | null = null

  /**
   * Becomes the active controller of `epoch`. `committed` has everything before `nextOffset`. The first command must be
   * `bootstrap`.
   */
  constructor(settings: ControllerSettings, epoch: number, committed: ImageCopy, nextOffset: number, nowMs: number) {
    this.settings = settings
    this.#epoch = epoch
    this.#nextOffset = nextOffset
    this.image.listen({
      topicCreated: ({ name }) => this.#collisionKeys.set(collisionKey(name), name),
      topicDeleted: ({ name }) => this.#collisionKeys.delete(collisionKey(name)),
    })
    if (settings.ignoresCase) {
      this.image.listen({
        topicCreated: ({ name }) => this.#namesWithoutCase.set(withoutCase(name), name),
        topicDeleted: ({ name }) => this.#namesWithoutCase.delete(withoutCase(name)),
      })
    }
    this.image.begin(committed)
    this.sessions = new BrokerSessions(settings.cluster?.sessionTimeoutMs ?? Infinity, this.image, nowMs)
    this.judge = new Judge(this.image, settings.cluster?.nodeId ?? NO_BROKER)
    this.#balanceMs = nowMs + (settings.cluster?.balanceIntervalMs ?? Infinity)
    this.#uncleanElectionMs = nowMs + (settings.cluster?.uncleanElectionIntervalMs ?? Infinity)
  }

  get nextOffset(): number {
    return this.#nextOffset
  }

  collidingTopic(name: string): string | undefined {
    return this.#collisionKeys.get(collisionKey(name))
  }

  topicInAnyCase(name: string): string | undefined {
    return this.#namesWithoutCase.get(withoutCase(name))
  }

  /** The last command has more parts. `nextPart` must make them all before anything else is decided. */
  get isUnfinished(): boolean {
    return this.#unfinished !== null
  }

  /** The image has some records of a command that could not be applied. Another object must take this one's place. */
  get isSpoiled(): boolean {
    return this.#isSpoiled
  }

  /** Returns the records of the first part, if the command is done in parts. */
  execute<Type extends CommandType>(type: Type, command: CommandOf<Type>, nowMs: number): Decision<ResultOf<Type>> {
    const outcome = handlers[type](this, command, nowMs)
    return { records: this.#begin(outcome), result: outcome.result }
  }

  /** Makes the next part of the unfinished command. */
  nextPart(): readonly AnyMetadataRecord[] {
    const unfinished = this.#unfinished!
    const { parts, onDecided } = unfinished
    // A rule that throws is not called again.
    this.#unfinished = null
    const records: AnyMetadataRecord[] = []
    let next = parts.next()
    for (; !next.done; next = parts.next()) {
      for (const record of next.value) records.push(record)
      if (records.length < PART_RECORDS && next.value !== PAUSE) continue
      const part = this.#append(records)
      this.#unfinished = unfinished
      return part
    }
    return this.#finish(records, onDecided)
  }

  /**
   * Does one task that is due, or its first part. The driver calls it until it returns no records and nothing is
   * unfinished.
   */
  expire(nowMs: number): readonly AnyMetadataRecord[] {
    // Brokers are fenced one at a time, since each fencing changes the partitions that the next one sees.
    for (let id = this.sessions.endOne(nowMs); id !== null; id = this.sessions.endOne(nowMs)) {
      const records = this.#begin({ records: fence(this, id), result: null })
      if (records.length > 0 || this.isUnfinished) return records
    }
    if (nowMs >= this.#balanceMs) {
      const records = balanceLeaders(this)
      if (!isFull(records)) this.#balanceMs = nowMs + this.settings.cluster!.balanceIntervalMs
      if (records.length > 0) return this.#append(records)
    }
    if (nowMs < this.#uncleanElectionMs) return []
    const records = electUncleanLeaders(this)
    if (!isFull(records)) this.#uncleanElectionMs = nowMs + this.settings.cluster!.uncleanElectionIntervalMs
    return this.#append(records)
  }

  /** Returns when `expire` next has work. It is Infinity on a lone node, which needs no timer. */
  nextDeadlineMs(): number {
    return Math.min(this.sessions.nextEndMs(), this.#balanceMs, this.#uncleanElectionMs)
  }

  #begin(outcome: Outcome<unknown>): readonly AnyMetadataRecord[] {
    assert(this.#unfinished === null, 'a command is finished before the next one')
    const { records, onDecided } = outcome
    if (!('next' in records)) return this.#finish(records, onDecided)
    this.#unfinished = { parts: records, onDecided }
    return this.nextPart()
  }

  #finish(
    records: readonly AnyMetadataRecord[],
    onDecided: Outcome<unknown>['onDecided'],
  ): readonly AnyMetadataRecord[] {
    const whole = this.#append(records)
    onDecided?.(this.#nextOffset - 1)
    return whole
  }

  #append(records: readonly AnyMetadataRecord[]): readonly AnyMetadataRecord[] {
    assert(!this.#isSpoiled, 'a spoiled controller decides nothing')
    if (records.length === 0) return records
    // No node of Apache Kafka shares the metadata of a lone node.
    const copies = (this.settings.cluster ?? null) === null ? [] : copyRecordsFor(this.image, records)
    const whole = readBack(copies.length === 0 ? records : [...records, ...copies])
    try {
      this.sizes.beforeApplying(whole)
      this.image.apply({ offset: this.#nextOffset + whole.length - 1, epoch: this.#epoch, records: whole })
    } catch (cause) {
      this.#isSpoiled = true
      throw new UnstorableError(cause as Error)
    }
    this.#nextOffset += whole.length
    return whole
  }
}
