// Observes the controllers of the simulated cluster, one on each broker's node: what they have committed, and which of
// them is active. It decides nothing.

import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { CommandOf, CommandType, NewTopic, ResultOf } from '../../../src/cluster/controller/commands.ts'
import { type MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import type { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import type { SimulatedBroker } from './broker.ts'

const FEATURES = {
  'metadata.version': 30,
  'transaction.version': 2,
  'group.version': 1,
  'share.version': 1,
  'streams.version': 1,
}

export class Controllers {
  /** The committed batches by offset, except those that nodes got only as part of a snapshot. */
  readonly #batches = new Map<number, MetadataBatch>()
  readonly #leaders = new Map<number, number>()
  readonly #brokers: readonly SimulatedBroker[]
  readonly #fail: (error: Error) => void
  #image = new MetadataImage()

  constructor(brokers: readonly SimulatedBroker[], fail: (error: Error) => void) {
    this.#brokers = brokers
    this.#fail = fail
  }

  /**
   * The committed metadata: the image of the node that is furthest ahead. A moment later it may be another node's
   * image.
   */
  get image(): MetadataImage {
    return this.#image
  }

  /** The committed batches, in order. */
  get batches(): readonly MetadataBatch[] {
    return [...this.#batches.values()].sort((a, b) => a.offset - b.offset)
  }

  /** The number of quorum leader elections. */
  get elections(): number {
    return this.#leaders.size
  }

  /**
   * The active controller, or null. An isolated controller may still believe that it is active, so the highest epoch
   * wins.
   */
  get active(): ControlPlane | null {
    const planes = this.#brokers.flatMap(({ process }) => (process?.plane?.isActive ? process.plane : []))
    return planes.toSorted((a, b) => b.epoch - a.epoch)[0] ?? null
  }

  /**
   * Submits a command to the active controller. Resolves to null if there is none, or if it lost the leadership
   * meanwhile.
   */
  async submit<Type extends CommandType>(type: Type, command: CommandOf<Type>): Promise<ResultOf<Type> | null> {
    return (await this.active?.submit(type, command).catch(() => null)) ?? null
  }

  async makeTopics(topics: readonly NewTopic[]): Promise<boolean> {
    const made = await this.submit('create-topics', { topics, validateOnly: false })
    for (const { name, error } of made ?? []) {
      if (error !== null) this.#fail(new Error(`${name}: ${error.message}`))
    }
    return made !== null
  }

  /** A node has started with the metadata on its disk. */
  onStarted(image: MetadataImage): void {
    if (image.offset > this.#image.offset) this.#image = image
  }

  /** `image` has already applied the batch. */
  onCommitted(broker: number, batch: MetadataBatch, image: MetadataImage): void {
    this.onStarted(image)
    const { offset, epoch } = batch
    const known = this.#batches.get(offset)
    if (known === undefined) this.#batches.set(offset, batch)
    else if (known.epoch !== epoch) {
      this.#fail(
        new Error(
          `broker ${broker} has epoch ${epoch} at metadata offset ${offset}, where ${known.epoch} is committed`,
        ),
      )
    }
  }

  onLeads(broker: number, epoch: number): void {
    const known = this.#leaders.get(epoch) ?? broker
    if (known !== broker) this.#fail(new Error(`brokers ${known} and ${broker} lead the quorum in epoch ${epoch}`))
    this.#leaders.set(epoch, broker)
  }

  /** All nodes have the same metadata. */
  get areEqual(): boolean {
    const texts = this.#brokers.map(({ process }) => {
      const image = process?.plane?.image
      return image === undefined || image.inTransaction ? null : JSON.stringify([image.offset, ...imageRecords(image)])
    })
    return texts[0] !== null && texts.every((text) => text === texts[0])
  }
}

/** The bootstrap records of a new cluster. */
export function firstRecords(isElrEnabled: boolean): MetadataRecord[] {
  const features = { ...FEATURES, 'eligible.leader.replicas.version': isElrEnabled ? 1 : 0 }
  return Object.entries(features).map(([name, featureLevel]) => ({ type: 'FeatureLevelRecord', name, featureLevel }))
}
