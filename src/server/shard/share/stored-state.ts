// Loads and writes one share partition's state in `__share_group_state`, under one leader epoch.
//
// Owner: the shard.

import type { Clock } from '../../../base/lib/env.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { LimitedLog } from '../../../base/observe/limited-log.ts'
import type { PartitionResult as Page } from '../../../base/wire/generated/84-read-share-group-state.ts'
import type { StateWrite } from '../../../groups/share/contract.ts'
import type { LoadedState } from '../../../groups/share/records.ts'
import { StateBatches } from '../../../groups/share/state-batches.ts'
import { HIGH_WATERMARK } from '../../../storage/log/read/commit-limit.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { CallOwner } from '../../api/owner-calls.ts'
import type { ShareGroupConfigs } from '../coordinators/group-settings.ts'
import type { SharePartitionKey, ShareStates } from './share-state.ts'

export interface StateStoreOptions {
  shareStates: Pick<ShareStates, 'read' | 'write'>
  callOwner: CallOwner
  clock: Clock
  limitedLog: LimitedLog
}

/** Names a state that was loaded. */
export interface StateVersion {
  readonly stateEpoch: number
  readonly createdMs: number
}

export class StateStore {
  readonly #options: StateStoreOptions
  readonly #route: PartitionRoute
  readonly #key: SharePartitionKey
  readonly #leaderEpoch: number
  /** These name the state that was loaded. */
  #stateEpoch = 0
  #createdMs = -1
  /** The state has moved to a coordinator that stores more, or less, than the one that it was loaded from. */
  hasOtherFormat = false

  constructor(groupId: string, route: PartitionRoute, leaderEpoch: number, options: StateStoreOptions) {
    this.#options = options
    this.#route = route
    this.#key = { groupId, topicId: route.topic.image.topicId, partition: route.partition }
    this.#leaderEpoch = leaderEpoch
  }

  get version(): StateVersion {
    return { stateEpoch: this.#stateEpoch, createdMs: this.#createdMs }
  }

  /** Takes the place of `load` for a state that another shard has loaded. */
  resume({ stateEpoch, createdMs }: StateVersion): void {
    this.#stateEpoch = stateEpoch
    this.#createdMs = createdMs
  }

  /**
   * Resolves to the state, or to the error for a client. A start that `reset` decides is stored first: otherwise the
   * records between two idle sessions would be skipped. An earlier offset that a member proposes takes the place of
   * `latest`.
   */
  async load(reset: ShareGroupConfigs['autoOffsetReset'], proposed: () => number): Promise<LoadedState | number> {
    let page = await this.#readFitted()
    if (page.errorCode !== ErrorCode.None) return this.#errorOf(page)
    this.#stateEpoch = page.stateEpoch
    this.#createdMs = page.createdMs
    this.hasOtherFormat = false
    const batches = new StateBatches().merge(page.stateBatches, page.startOffset)
    while (page.nextOffset >= 0) {
      page = await this.#read(page.nextOffset)
      if (!this.#isLoaded(page)) return ErrorCode.CoordinatorNotAvailable
      batches.merge(page.stateBatches, page.startOffset)
    }
    const state = { startOffset: page.startOffset, batches, isExtended: page.createdMs >= 0 }
    if (state.startOffset >= 0) return state
    const { error, offset } = await this.#resolve(reset)
    if (error !== ErrorCode.None) return clientError(error)
    const startOffset = reset === 'latest' ? Math.min(offset, proposed()) : offset
    return (await this.write({ startOffset, stateBatches: [], deliveryCompleteCount: 0 })) || { ...state, startOffset }
  }

  /** Resolves to false if the loaded state has been reset or deleted, and to null if the coordinator does not tell. */
  async isCurrent(): Promise<boolean | null> {
    const page = await this.#read(Number.MAX_SAFE_INTEGER)
    if (page.errorCode === ErrorCode.None) this.hasOtherFormat = page.createdMs < 0 !== this.#createdMs < 0
    return clientError(page.errorCode) === ErrorCode.CoordinatorNotAvailable ? null : this.#isLoaded(page)
  }

  /** Resolves to the error for a client. */
  async write({ startOffset, stateBatches, deliveryCompleteCount }: StateWrite): Promise<number> {
    const stateEpoch = this.#stateEpoch
    const leaderEpoch = this.#leaderEpoch
    const write = {
      stateEpoch,
      leaderEpoch,
      startOffset,
      stateBatches,
      deliveryCompleteCount,
      createdMs: this.#createdMs,
    }
    return this.#errorOf(await this.#options.shareStates.write(this.#key, write))
  }

  /**
   * Reads the first page. After an unclean election or a power cut, new records have offsets that the state knows as
   * settled. So the coordinator first forgets all that lies behind the end of the state's epoch in this log.
   */
  async #readFitted(): Promise<Page> {
    const { shareStates } = this.#options
    const peeked = await shareStates.read(this.#key, { leaderEpoch: NO_EPOCH, fromOffset: Number.MAX_SAFE_INTEGER })
    if (peeked.errorCode !== ErrorCode.None) return peeked
    const { log } = this.#route
    if (log?.partition.checkLeaderEpoch(this.#leaderEpoch) !== ErrorCode.None)
      return { ...peeked, errorCode: ErrorCode.FencedLeaderEpoch }
    const { logEpoch } = peeked
    const logEpochEnd = log.leaderEpochs.endOf(logEpoch, log.endOffset)?.endOffset ?? log.endOffset
    return shareStates.read(this.#key, { leaderEpoch: this.#leaderEpoch, fromOffset: 0, logEpoch, logEpochEnd })
  }

  #read(fromOffset: number): Promise<Page> {
    return this.#options.shareStates.read(this.#key, { leaderEpoch: this.#leaderEpoch, fromOffset })
  }

  #isLoaded({ errorCode, stateEpoch, createdMs, startOffset }: Page): boolean {
    const isSame = createdMs === this.#createdMs || createdMs < 0 || this.#createdMs < 0
    return errorCode === ErrorCode.None && stateEpoch === this.#stateEpoch && isSame && startOffset >= 0
  }

  /** The client learns no cause with UNKNOWN_SERVER_ERROR, so the log has it. */
  #errorOf({ errorCode, errorMessage }: { errorCode: number; errorMessage: string | null }): number {
    const error = clientError(errorCode)
    if (error === ErrorCode.UnknownServerError) {
      const { topic, partition } = this.#route
      const fields = () => ({ group: this.#key.groupId, topic: topic.image.name, partition, errorMessage })
      const message = `the share coordinator has refused a request with ${errorName(errorCode)}`
      this.#options.limitedLog.writeSeldom('share state', 'warn', fields, message)
    }
    return error
  }

  /** The end is looked up before the time, so that a record that comes between the two is not skipped. */
  async #resolve(reset: ShareGroupConfigs['autoOffsetReset']) {
    const { callOwner, clock } = this.#options
    const query = { currentLeaderEpoch: this.#leaderEpoch, isolation: HIGH_WATERMARK, timeoutMs: 0 }
    const offsetFor = (timestamp: number) => callOwner(this.#route, 'offsetFor', { ...query, timestamp })
    const edge = await offsetFor(reset === 'earliest' ? EARLIEST : LATEST)
    if (typeof reset === 'string' || edge.error !== ErrorCode.None) return edge
    const found = await offsetFor(Math.max(0, Math.floor(clock.wallMs() - reset.durationMs)))
    return found.error === ErrorCode.None && found.offset < 0 ? edge : found
  }
}

/** Clients expect only a few errors. COORDINATOR_NOT_AVAILABLE stands for all that may pass. */
function clientError(error: number): number {
  switch (error) {
    case ErrorCode.None:
    case ErrorCode.UnknownTopicOrPartition:
    case ErrorCode.KafkaStorageError:
      return error
    case ErrorCode.FencedStateEpoch:
    case ErrorCode.FencedLeaderEpoch:
      return ErrorCode.NotLeaderOrFollower
    case ErrorCode.InvalidRequest:
    case ErrorCode.GroupIdNotFound:
    case ErrorCode.ClusterAuthorizationFailed:
    case ErrorCode.UnsupportedVersion:
    case ErrorCode.UnknownServerError:
      return ErrorCode.UnknownServerError
    default:
      return ErrorCode.CoordinatorNotAvailable
  }
}
