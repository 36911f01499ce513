// The topics of a simulated cluster, and the values that were acknowledged to their producers.

import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { NewTopic } from '../../../src/cluster/controller/commands.ts'
import { configRecord, uuid } from '../../cluster/metadata/records.ts'

const KEYS = 7

/** The kinds of topics, each with the configs that set it apart. */
export const KINDS = {
  durable: {},
  /** Apache Kafka's durability: a power cut on several nodes may lose records. */
  os: { 'millrace.durability': 'os' },
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' },
  /** Its first records are deleted now and then. */
  shrinking: {},
} as const satisfies Record<string, Record<string, string>>
export type Kind = keyof typeof KINDS
export const KIND_NAMES = Object.keys(KINDS) as Kind[]

export class SimulatedTopic {
  readonly name: string
  readonly kind: Kind
  readonly id: string
  readonly partitionCount: number
  readonly #replicationFactor: number
  readonly #configs: Readonly<Record<string, string>>
  readonly #mayLose: () => boolean
  #sent = 0
  /** The last acknowledged value, by partition and key. */
  readonly #last = new Map<string, number>()

  constructor(
    number: number,
    kind: Kind,
    partitionCount: number,
    replicationFactor: number,
    configs: Readonly<Record<string, string>>,
    mayLose: () => boolean,
  ) {
    this.name = `t${number}-${kind}`
    this.kind = kind
    this.id = uuid(number)
    this.partitionCount = partitionCount
    this.#replicationFactor = replicationFactor
    this.#configs = { ...configs, ...KINDS[kind] }
    this.#mayLose = mayLose
  }

  get isLossy(): boolean {
    return this.kind === 'os'
  }

  /** The faults have exceeded what the topic's durability covers. */
  get mayLose(): boolean {
    return this.isLossy && this.#mayLose()
  }

  get isCompacted(): boolean {
    return this.kind === 'compacted'
  }

  get asNew(): NewTopic {
    return {
      name: this.name,
      topicId: this.id,
      partitionCount: this.partitionCount,
      replicationFactor: this.#replicationFactor,
      assignments: [],
      configs: [],
    }
  }

  get configs(): readonly MetadataRecord[] {
    return Object.entries(this.#configs).map(([name, value]) => configRecord(this.name, name, value))
  }

  nameOf(partition: number): string {
    return `${this.name}-${partition}`
  }

  newValue(partition: number): string {
    return `${this.name}.${partition}.${this.#sent++}`
  }

  keyOf(value: string): string {
    return this.isCompacted ? `key${numberOf(value) % KEYS}` : value
  }

  onAcknowledged(partition: number, value: string): void {
    const place = `${partition} ${this.keyOf(value)}`
    this.#last.set(place, Math.max(numberOf(value), this.#last.get(place) ?? -1))
  }

  /** The number of the last acknowledged value of the key; -1 if there is none. */
  lastOf(partition: number, key: string): number {
    return this.#last.get(`${partition} ${key}`) ?? -1
  }

  get keys(): readonly string[] {
    return Array.from({ length: KEYS }, (_, i) => `key${i}`)
  }
}

export function numberOf(value: string): number {
  return Number(value.slice(value.lastIndexOf('.') + 1))
}
