// The controllers of the simulated cluster: every broker's node has one. Here is what they have committed together, and the way to the one
// that is active. Nothing of it is decided here.
import type { ControlPlane } from '../../../src/broker/control/control-plane.ts'
import type { CommandOf, CommandType, NewTopic, ResultOf } from '../../../src/controller/commands.ts'
import { type MetadataBatch, MetadataImage } from '../../../src/metadata/image.ts'
import { imageRecords } from '../../../src/metadata/image-records.ts'
import type { MetadataRecord } from '../../../src/wire/generated/metadata-records.ts'
import type { SimulatedBroker } from './broker.ts'

const FEATURES = {
  'metadata.version': 30,
  'transaction.version': 2,
  'group.version': 1,
  'share.version': 1,
  'streams.version': 1,
}

export class Controllers {
  /** Committed batches by offset, as far as a node was told of them one by one. */
  readonly #batches = new Map<number, MetadataBatch>()
  readonly #leaders = new Map<number, number>()
  readonly #brokers: readonly SimulatedBroker[]
  readonly #fail: (error: Error) => void
  #image = new MetadataImage()

  constructor(brokers: readonly SimulatedBroker[], fail: (error: Error) => void) {
    this.#brokers = brokers
    this.#fail = fail
  }

  /** Everything that is committed, as the node has it that is ahead of the others. It may be another's a moment later. */
  get image(): MetadataImage {
    return this.#image
  }

  /** In order. */
  get batches(): readonly MetadataBatch[] {
    return [...this.#batches.values()].sort((a, b) => a.offset - b.offset)
  }

  /** Of a leader of the quorum. */
  get elections(): number {
    return this.#leaders.size
  }

  /** Null while there is none. One that was cut off may think so, too: the latest counts. */
  get active(): ControlPlane | null {
    const planes = this.#brokers.flatMap(({ process }) => (process?.plane?.isActive ? process.plane : []))
    return planes.toSorted((a, b) => b.epoch - a.epoch)[0] ?? null
  }

  /** By way of the active controller. Null: there is none, or it has lost its office meanwhile. */
  async ask<Type extends CommandType>(type: Type, command: CommandOf<Type>): Promise<ResultOf<Type> | null> {
    return (await this.active?.submit(type, command).catch(() => null)) ?? null
  }

  async makeTopics(topics: readonly NewTopic[]): Promise<boolean> {
    const made = await this.ask('create-topics', { topics, validateOnly: false })
    for (const { name, refusal } of made ?? []) {
      if (refusal !== null) this.#fail(new Error(`${name}: ${refusal.message}`))
    }
    return made !== null
  }

  /** A node has begun with what its disk had. */
  onStarted(image: MetadataImage): void {
    if (image.offset > this.#image.offset) this.#image = image
  }

  /** `image` has the batch. */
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

/** What the directories of a new cluster are formatted with. */
export function firstRecords(isElrEnabled: boolean): MetadataRecord[] {
  const features = { ...FEATURES, 'eligible.leader.replicas.version': isElrEnabled ? 1 : 0 }
  return Object.entries(features).map(([name, featureLevel]) => ({ type: 'FeatureLevelRecord', name, featureLevel }))
}
