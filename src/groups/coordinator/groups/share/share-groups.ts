// The share groups of a group machine, as the machine sees them: their requests, their start after a load, and changes
// of topics.
import type { Uuid } from '../../../../base/model/uuid.ts'
import { shareGroupHeartbeatCodec } from '../../../../base/wire/generated/76-share-group-heartbeat.ts'
import { alterShareGroupOffsetsCodec } from '../../../../base/wire/generated/91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsetsCodec } from '../../../../base/wire/generated/92-delete-share-group-offsets.ts'
import type { Handlers } from '../../handlers.ts'
import type { Settled } from '../../turn.ts'
import type { ShareGroup } from './group.ts'
import { ShareHeartbeats } from './heartbeats.ts'
import { OffsetChanges } from './offset-changes.ts'
import { type ShareParts, StateChanges } from './state-changes.ts'

export class ShareGroups {
  readonly #parts: ShareParts
  readonly #stateChanges: StateChanges
  readonly #offsetChanges: OffsetChanges

  constructor(parts: ShareParts, handlers: Handlers) {
    this.#parts = parts
    this.#stateChanges = new StateChanges(parts)
    this.#offsetChanges = new OffsetChanges(parts, this.#stateChanges)
    const heartbeats = new ShareHeartbeats(parts, this.#stateChanges)
    handlers
      .on(shareGroupHeartbeatCodec, (event) => heartbeats.onRequest(event))
      .on(alterShareGroupOffsetsCodec, (event) => this.#offsetChanges.onAlter(event))
      .on(deleteShareGroupOffsetsCodec, (event) => this.#offsetChanges.onDelete(event))
  }

  /** Starts the sessions of a loaded group, and finishes what the previous coordinator has begun. */
  start(group: ShareGroup): void {
    this.#parts.membership.start(group)
    this.#stateChanges.tend(group)
  }

  /** New partitions are initialized before a member asks for them. */
  onTopicsChanged(group: ShareGroup, isGone: (topicId: Uuid) => boolean): void {
    this.#stateChanges.forgetTopics(group, isGone)
    this.#stateChanges.tend(group)
  }

  /** Deletes all state of an empty group, which is still empty when `settled` is called. */
  deleteState(group: ShareGroup, settled: Settled): void {
    this.#offsetChanges.deleteAll(group, settled)
  }
}
