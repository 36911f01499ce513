// Has the controller mark this broker's damaged replicas, and remove the marks again, by AssignReplicasToDirs. A mark
// is a directory id: see `damagedIdOf`. So the new directory of a relocated replica is sent from here too, or a late
// mark would name the old one.
//
// Owner: the control thread. It tries each request once, because a shard repeats it until the metadata shows it.
import type { Clock } from '../../../base/lib/env.ts'
import type { DamageMark } from '../../../base/model/damage.ts'
import { damagedIdOf, indexOfDirectory, isMarkedDamaged } from '../../../base/model/directory-ids.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import { assignReplicasToDirsApi } from '../../../base/wire/generated/73-assign-replicas-to-dirs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { ControllerChannel } from '../control/controller-channel.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { type Assignment, REPLICAS_PER_REQUEST_MAX, requestedDirectories } from './replica-placement.ts'

/** A healthy controller has committed a request by then. */
const ENSURE_MS = 100
const POLL_MS = 10

export interface DamageMarksOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  readonly directories: Pick<DataDirectories, 'ids' | 'metadata'>
  readonly channel: Pick<ControllerChannel, 'request'>
  readonly brokerEpoch: () => number
  readonly log: Log
}

type Replica = Pick<DamageMark, 'topicId' | 'partition'>

export class DamageMarks {
  readonly #options: DamageMarksOptions
  /** This has the latest request for each replica, by topic id and partition. */
  readonly #wanted = new Map<string, DamageMark>()
  /** The directories that the metadata does not show yet, by the same key. */
  readonly #relocated = new Map<string, Uuid>()
  #isSending = false
  #isClosed = false

  constructor(options: DamageMarksOptions) {
    this.#options = options
  }

  submit(marks: readonly DamageMark[]): void {
    for (const mark of marks) this.#wanted.set(keyOf(mark), mark)
    if (!this.#isSending) void this.#sendAll()
  }

  /** Repeats the request until the metadata shows it. A start does this before its shards can. */
  async ensure(marks: readonly DamageMark[]): Promise<void> {
    const isPending = (mark: DamageMark) =>
      [this.#assignmentOf(mark)].flat().some(({ directoryId }) => directoryId !== this.#directoryOf(mark))
    for (
      let pending = marks.filter(isPending);
      pending.length > 0 && !this.#isClosed;
      pending = pending.filter(isPending)
    ) {
      this.submit(pending)
      await this.#options.clock.sleep(ENSURE_MS)
    }
  }

  /**
   * Repeats the request until the metadata shows it. A replica keeps its mark. After `close` it never resolves, because
   * its caller would take the directory for recorded.
   */
  async place(assignments: readonly Assignment[]): Promise<void> {
    const isPending = (each: Assignment) => {
      const current = this.#directoryOf(each)
      return current !== undefined && indexOfDirectory([each.directoryId], current) < 0
    }
    for (const each of assignments) this.#relocated.set(keyOf(each), each.directoryId)
    for (
      let pending = assignments.filter(isPending), polls = 0;
      pending.length > 0;
      pending = pending.filter(isPending)
    ) {
      if (this.#isClosed) return new Promise(() => undefined)
      if (!this.#isSending && polls++ % (ENSURE_MS / POLL_MS) === 0) {
        const unsent = pending.filter((each) => !this.#wanted.has(keyOf(each)))
        this.submit(unsent.map((each) => ({ ...each, isDamaged: isMarkedDamaged(this.#directoryOf(each)) })))
      }
      await this.#options.clock.sleep(POLL_MS)
    }
    for (const each of assignments) this.#relocated.delete(keyOf(each))
  }

  close(): void {
    this.#isClosed = true
  }

  /** One request is in flight at a time, so that they arrive in order. */
  async #sendAll(): Promise<void> {
    this.#isSending = true
    while (this.#wanted.size > 0 && !this.#isClosed) {
      const next = [...this.#wanted].slice(0, REPLICAS_PER_REQUEST_MAX)
      for (const [key] of next) this.#wanted.delete(key)
      await this.#send(next.flatMap(([, mark]) => this.#assignmentOf(mark))).catch((error) => {
        if (!this.#isClosed)
          this.#options.log.warn({ err: error }, 'the controller has not learnt of damaged or moved replicas yet')
      })
    }
    this.#isSending = false
  }

  async #send(assignments: readonly Assignment[]): Promise<void> {
    if (assignments.length === 0) return
    const { channel, directories, brokerEpoch } = this.#options
    const { errorCode } = await channel.request(assignReplicasToDirsApi, {
      brokerId: directories.metadata.nodeId,
      brokerEpoch: brokerEpoch(),
      directories: requestedDirectories(assignments),
    })
    if (errorCode !== ErrorCode.None) throw new Error(`the controller rejects the marks: ${errorName(errorCode)}`)
  }

  /** A replica that the metadata has in none of this broker's directories can have no mark. */
  #assignmentOf(mark: DamageMark): Assignment | [] {
    const { topicId, partition, isDamaged } = mark
    const { directories } = this.#options
    const current = this.#directoryOf(mark)
    const id: Uuid | undefined =
      current && (this.#relocated.get(keyOf(mark)) ?? directories.ids[indexOfDirectory(directories.ids, current)])
    if (id === undefined) return []
    return { topicId, partition, directoryId: isDamaged ? damagedIdOf(id) : id }
  }

  #directoryOf({ topicId, partition }: Replica): Uuid | undefined {
    const { image, directories } = this.#options
    const state = image.topics.byId(topicId)?.partitions[partition]
    return state?.directories[state.replicas.indexOf(directories.metadata.nodeId)]
  }
}

function keyOf({ topicId, partition }: Replica): string {
  return `${topicId}:${partition}`
}
