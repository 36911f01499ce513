// Holds the registered brokers of the metadata image. image.ts says who may change it and when.
//
// Invariant: a record with another epoch than the broker's registration is corrupt, and is never applied.

import { isUnplaced, LOST } from '../../base/model/directory-ids.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type {
  BrokerEndpoint,
  BrokerFeature,
  BrokerRegistrationChangeRecord,
  RegisterBrokerRecord,
} from '../../base/wire/generated/metadata-records.ts'
import { MetadataError } from './metadata-error.ts'

export interface BrokerImage {
  readonly id: number
  /** The offset of the registration's record, so a broker that registers again has a higher epoch. */
  readonly epoch: number
  readonly incarnationId: Uuid
  readonly endPoints: readonly BrokerEndpoint[]
  readonly features: readonly BrokerFeature[]
  readonly rack: string | null
  fenced: boolean
  inControlledShutdown: boolean
  logDirs: readonly Uuid[]
  /** The log directories that take no new partitions; null until the broker has said which. */
  cordonedLogDirs: readonly Uuid[] | null
}

export class BrokersImage {
  private readonly brokers = new Map<number, BrokerImage>()

  get count(): number {
    return this.brokers.size
  }

  get(id: number): BrokerImage | undefined {
    return this.brokers.get(id)
  }

  all(): IterableIterator<BrokerImage> {
    return this.brokers.values()
  }

  /** Returns where clients of this listener reach the broker, or undefined if it has no such listener. */
  endPoint(id: number, listenerName: string): BrokerEndpoint | undefined {
    return this.brokers.get(id)?.endPoints.find((each) => each.name === listenerName)
  }

  /** A broker is alive if it is registered and not fenced. It may then lead, and is shown to clients. */
  isAlive(id: number): boolean {
    return this.brokers.get(id)?.fenced === false
  }

  /** A broker serves a replica if it is alive and the replica's directory is online. */
  serves(id: number, directory: Uuid | undefined): boolean {
    return this.isAlive(id) && this.hasDirectory(id, directory)
  }

  /**
   * Says whether this directory of the broker is online. A broker that registers no directories is taken to have all.
   */
  hasDirectory(id: number, directory: Uuid | undefined): boolean {
    const broker = this.brokers.get(id)
    if (broker === undefined) return false
    if (directory === undefined || isUnplaced(directory)) return true
    return directory !== LOST && (broker.logDirs.length === 0 || broker.logDirs.includes(directory))
  }

  register(record: RegisterBrokerRecord): void {
    this.brokers.set(record.brokerId, {
      id: record.brokerId,
      epoch: record.brokerEpoch,
      incarnationId: record.incarnationId,
      endPoints: record.endPoints,
      features: record.features,
      rack: record.rack,
      fenced: record.fenced,
      inControlledShutdown: record.inControlledShutdown,
      logDirs: record.logDirs,
      cordonedLogDirs: record.cordonedLogDirs,
    })
  }

  /** Copies a broker from another image. */
  add(broker: BrokerImage): void {
    this.brokers.set(broker.id, { ...broker })
  }

  unregister(id: number, epoch: number): void {
    this.registered(id, epoch)
    this.brokers.delete(id)
  }

  setFenced(id: number, epoch: number, fenced: boolean): void {
    this.registered(id, epoch).fenced = fenced
  }

  change(record: BrokerRegistrationChangeRecord): void {
    const broker = this.registered(record.brokerId, record.brokerEpoch)
    if (record.fenced !== 0) broker.fenced = record.fenced > 0
    if (record.inControlledShutdown !== 0) broker.inControlledShutdown = record.inControlledShutdown > 0
    if (record.logDirs.length > 0) broker.logDirs = record.logDirs
    if (record.cordonedLogDirs !== null) broker.cordonedLogDirs = record.cordonedLogDirs
  }

  private registered(id: number, epoch: number): BrokerImage {
    const broker = this.brokers.get(id)
    if (broker === undefined) throw new MetadataError(`no broker is registered as ${id}`)
    if (broker.epoch !== epoch) {
      throw new MetadataError(`broker ${id} has the epoch ${broker.epoch}, but a record has ${epoch}`)
    }
    return broker
  }
}
