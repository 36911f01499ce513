// The active controller, whose decisions are committed a moment later. Its term may end at any time: uncommitted
// decisions are then lost, and their requests get no response. The next controller begins with the committed state.
//
// The quorum that commits is simulated in ../quorum.

import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import type { CommandOf, CommandType, ResultOf } from '../../../src/cluster/controller/commands.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import type { ControllerSettings } from '../../../src/cluster/controller/state.ts'
import { type MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'

const COMMIT_MS_MAX = 5

export interface ControllersHost {
  readonly nowMs: number
  after(ms: number, action: () => void): void
  chance(): number
  /** Called before the batch is applied to the image. */
  onCommitting(batch: MetadataBatch): void
  onCommitted(batch: MetadataBatch): void
}

export class Controllers {
  /** The committed metadata. */
  readonly image = new MetadataImage()
  /** The committed metadata, batch by batch. */
  readonly log: MetadataBatch[] = []
  readonly #host: ControllersHost
  readonly #settings: ControllerSettings
  #active: Controller | null = null
  #term = 0
  #committedAtMs = 0
  #expiryAtMs = Number.POSITIVE_INFINITY

  constructor(host: ControllersHost, settings: ControllerSettings) {
    this.#host = host
    this.#settings = settings
  }

  /** The term ends, and after a while another one begins. `records` bootstraps a new cluster. */
  elect(ms: number, records: readonly AnyMetadataRecord[] = []): void {
    const term = ++this.#term
    this.#active = null
    this.#host.after(ms, () => {
      if (term !== this.#term) return
      // The first record of a term says who leads.
      const nextOffset = this.image.offset + 2
      this.#committedAtMs = this.#host.nowMs
      this.#active = new Controller(this.#settings, term, this.image.copy(), nextOffset, this.#host.nowMs)
      this.submit('bootstrap', { records }, () => undefined)
    })
  }

  /** Submits a command. The caller may never get a response. */
  submit<Type extends CommandType>(
    type: Type,
    command: CommandOf<Type>,
    onResult: (result: ResultOf<Type>) => void,
  ): void {
    const controller = this.#active
    if (controller === null) return
    const { records, result } = controller.execute(type, command, this.#host.nowMs)
    this.#commit(controller, records)
    this.#inOrder(() => onResult(result))
    this.#planExpiry(controller)
  }

  #commit(controller: Controller, first: readonly AnyMetadataRecord[]): void {
    for (let records = first; ; records = controller.nextPart()) {
      if (records.length > 0) {
        const batch = { offset: controller.nextOffset - 1, epoch: this.#term, records }
        this.#committedAtMs = Math.max(this.#committedAtMs, this.#host.nowMs + this.#host.chance() * COMMIT_MS_MAX)
        this.#inOrder(() => {
          this.#host.onCommitting(batch)
          this.image.apply(batch)
          this.log.push(batch)
          this.#host.onCommitted(batch)
        })
      }
      if (!controller.isUnfinished) return
    }
  }

  /** Runs after all earlier decisions are committed. */
  #inOrder(action: () => void): void {
    const term = this.#term
    this.#host.after(Math.max(0, this.#committedAtMs - this.#host.nowMs), () => {
      if (term === this.#term) action()
    })
  }

  #planExpiry(controller: Controller): void {
    const atMs = controller.nextDeadlineMs()
    if (atMs >= this.#expiryAtMs && this.#expiryAtMs > this.#host.nowMs) return
    if (!Number.isFinite(atMs)) return
    this.#expiryAtMs = atMs
    this.#host.after(Math.max(0.01, atMs - this.#host.nowMs), () => {
      if (this.#expiryAtMs === atMs) this.#expiryAtMs = Number.POSITIVE_INFINITY
      const active = this.#active
      if (active === null) return
      for (
        let records = active.expire(this.#host.nowMs);
        records.length > 0;
        records = active.expire(this.#host.nowMs)
      ) {
        this.#commit(active, records)
      }
      this.#planExpiry(active)
    })
  }
}
