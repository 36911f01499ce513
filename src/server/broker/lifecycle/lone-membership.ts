// The membership of a single node, which no other node can join. It registers by a command to its own controller, and
// needs no timer.
import { isSameValue } from '../../../base/lib/same-value.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { RESOURCE_BROKER } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { Registration } from '../registration.ts'
import type { Membership } from './membership.ts'
import { type Assignment, requestedDirectories } from './replica-placement.ts'

export class LoneMembership implements Membership {
  readonly forwarding = null
  readonly links = null
  readonly #submit: ControlPlane['submit']
  readonly #registration: () => Registration
  readonly #cordoned: () => readonly Uuid[]
  /**
   * NO_EPOCH until this run registers. The registration names the online directories, so no update is needed before it.
   */
  #brokerEpoch = NO_EPOCH
  #image: MetadataImage | null = null

  /** `registration` is complete once clients can connect. `cordoned` returns the ids of the cordoned directories. */
  constructor(submit: ControlPlane['submit'], registration: () => Registration, cordoned: () => readonly Uuid[]) {
    this.#cordoned = cordoned
    this.#submit = submit
    this.#registration = registration
  }

  /** Rejects if other brokers have replicas: a single node would acknowledge acks=all without them. */
  async join({ image }: Pick<ControlPlane, 'image'>): Promise<void> {
    this.#image = image
    const { brokers, topics } = image
    const { brokerId } = this.#registration()
    const isOther = (id: number) => id !== brokerId && brokers.get(id) !== undefined
    if (![...brokers.all()].some(({ id }) => isOther(id))) return
    for (const { name, partitions } of topics.all()) {
      const other = partitions.flatMap(({ replicas }) => replicas).find(isOther)
      if (other === undefined) continue
      throw new Error(
        `broker ${other} has a replica of ${name}, and as a single node this one would acknowledge records without it. Run ` +
          '`millrace start` with a controller listener, and name that in controller.quorum.voters or controller.quorum.bootstrap.servers',
      )
    }
  }

  async prepare(): Promise<void> {
    await this.#submit('renew-leaderships', { brokerId: this.#registration().brokerId })
  }

  /** Registers and unfences the broker. */
  async serve(): Promise<void> {
    const { brokerId, incarnationId, listeners, features, rack, logDirs } = this.#registration()
    const command = { brokerId, incarnationId, endPoints: listeners, features, rack, logDirs }
    const registered = await this.#submit('register-broker', command)
    if (registered.error !== null) throw new Error(registered.error.message)
    const { brokerEpoch } = registered
    this.#brokerEpoch = brokerEpoch
    await this.#cordon()
    this.#image!.listen({
      configsChanged: (type) => {
        // The command follows the batch that is being applied. If it fails, the node fails anyway.
        if (type === RESOURCE_BROKER) void Promise.resolve().then(() => this.#cordon().catch(() => undefined))
      },
    })
    const unfenced = await this.#submit('unfence-broker', { brokerId, brokerEpoch })
    if (unfenced.error !== null) throw new Error(unfenced.error.message)
  }

  /** A broker in a cluster says this in its heartbeats. */
  async #cordon(): Promise<void> {
    const { brokerId, logDirs } = this.#registration()
    const cordonedLogDirs = this.#cordoned()
    if (isSameValue(cordonedLogDirs, this.#image!.brokers.get(brokerId)!.cordonedLogDirs ?? [])) return
    await this.#submit('change-log-dirs', { brokerId, brokerEpoch: this.#brokerEpoch, logDirs, cordonedLogDirs })
  }

  /** A start does this under the registration of the last run, which lacks a directory that was added since. */
  async place(assignments: readonly Assignment[]): Promise<void> {
    if (assignments.length === 0) return
    const { brokerId, logDirs: online } = this.#registration()
    const { epoch: brokerEpoch, logDirs: known } = this.#image!.brokers.get(brokerId)!
    const logDirs = [...new Set([...known, ...online])]
    if (logDirs.length > known.length) await this.#submit('change-log-dirs', { brokerId, brokerEpoch, logDirs })
    const directories = requestedDirectories(assignments)
    const { error } = await this.#submit('assign-directories', { brokerId, brokerEpoch, directories })
    if (error !== null) throw new Error(error.message)
  }

  async leave(): Promise<void> {}

  close(): void {}

  endIfReplaced(): boolean {
    return false
  }

  onLeader(): void {}

  onApplied(): void {}

  /** A single node's ISR never changes. */
  alterIsr(): void {}

  markDamaged(): void {}

  async fenceDamaged(): Promise<void> {}

  onDisk(): void {}

  onSlowBroker(): void {}

  onDirectoryLost(_lost: Uuid, logDirs: readonly Uuid[]): void {
    if (this.#brokerEpoch === NO_EPOCH) return
    const { brokerId } = this.#registration()
    this.#submit('change-log-dirs', { brokerId, brokerEpoch: this.#brokerEpoch, logDirs }).catch(() => undefined)
  }
}
