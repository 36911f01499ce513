// Runs the program's hooks for partitions that come and go, one at a time. `GroupReading` owns it, on the consumer's
// thread, and goes on with heartbeats while a hook runs.
//
// Invariant: while a hook is due or running, no partition begins and no leaving one is released. So `onAssigned` comes
// before a partition's first handler, and `onRevoked` between its last handler and its last commit.

import pLimit from 'p-limit'
import { FIXED_BACKOFF_MS } from '../handling/outcome.ts'
import type { TopicPartition } from '../partitions.ts'
import { pause } from '../routing/retries.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { DecodedRecord } from './partition-work.ts'
import type { Reading } from './reading.ts'

export interface Hooks {
  readonly onAssigned?: ((partitions: TopicPartition[]) => unknown) | undefined
  readonly onRevoked?: ((partitions: TopicPartition[], revocation: { readonly isLost: boolean }) => unknown) | undefined
  /** Hears of a hook's error. If it rejects, the reading fails. */
  onHookError(error: unknown, hook: string, partition: TopicPartition): unknown
}

export class RebalanceHooks<Decoded extends DecodedRecord> {
  readonly #reading: Reading<Decoded>
  readonly #hooks: Hooks
  readonly #turns = pLimit(1)
  /** The hooks know these partitions as the program's own. */
  #knownByName = new Map<string, AssignedPartition<Decoded>>()
  #dueCount = 0

  constructor(reading: Reading<Decoded>, hooks: Hooks) {
    this.#reading = reading
    this.#hooks = hooks
  }

  get isBusy(): boolean {
    return this.#dueCount > 0
  }

  /** Begins the hooks for what has changed. A partition that is only restarted must have been added again by now. */
  update(): void {
    const { onAssigned, onRevoked } = this.#hooks
    if (onAssigned === undefined && onRevoked === undefined) return

    const before = this.#knownByName
    const kept = [...this.#reading.partitions].filter(([, each]) => !(each.isLeaving && each.isDrained))
    const known = new Map(kept)
    this.#knownByName = known

    const revoked = [...before.values()].filter(({ name }) => !known.has(name))
    const assigned = [...known.values()].filter(({ name }) => !before.has(name))
    if (onRevoked !== undefined && revoked.length > 0) {
      const isLost = () => revoked.some((each) => each.isLost)
      this.#run(() => this.#call('onRevoked', revoked, (partitions) => onRevoked(partitions, { isLost: isLost() })))
    }
    if (onAssigned !== undefined && assigned.length > 0) this.#run(() => this.#assign(assigned, onAssigned))
  }

  /** No handler may run without what this hook prepares, so it is repeated until it succeeds. */
  async #assign(assigned: AssignedPartition<Decoded>[], hook: NonNullable<Hooks['onAssigned']>): Promise<void> {
    for (let left = assigned; left.length > 0; left = left.filter(({ isLeaving }) => !isLeaving)) {
      if (await this.#call('onAssigned', left, hook)) return
      await pause(FIXED_BACKOFF_MS, this.#reading.stopped)
    }
  }

  #run(work: () => Promise<unknown>): void {
    this.#dueCount++
    this.#turns(work)
      .catch(this.#reading.fail)
      .finally(() => {
        this.#dueCount--
        this.#reading.alarm.ring()
      })
  }

  /** Resolves to whether the hook has succeeded. */
  async #call(
    name: string,
    concerned: readonly AssignedPartition<Decoded>[],
    hook: (partitions: TopicPartition[]) => unknown,
  ): Promise<boolean> {
    const partitions = concerned.map(({ topic, partition }) => ({ topic, partition }))
    try {
      await this.#reading.withinTimeout(name, () => hook(partitions))
      return true
    } catch (error) {
      await this.#hooks.onHookError(error, name, concerned[0]!)
      return false
    }
  }
}
