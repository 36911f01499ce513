// Reads and writes the state that millrace keeps in the metadata beside Kafka's. Pure.
//
// Each entry is a config of a broker that cannot exist. So every release and Apache Kafka can replay it, and no request
// describes it. base/wire/README.md lists these hidden configs, and no other file reads or writes one.

import type { Uuid } from '../../base/model/uuid.ts'
import type { ConfigRecord } from '../../base/wire/generated/metadata-records.ts'
import { HIDDEN_BROKER } from '../../base/wire/metadata-record.ts'
import type { ConfigsImage } from './configs.ts'
import { RESOURCE_BROKER } from './configs.ts'

/** Converts a value, or a part of a key, to text and back. */
export interface TextCodec<Value> {
  /** This is the source of a regular expression without capturing groups. `parse` gets only texts that match it. */
  readonly pattern: string
  parse(text: string): Value
  format(value: Value): string
}

export const TEXT: TextCodec<string> = { pattern: '.*', parse: String, format: String }
/** A word has no dot, so it may stand in the middle of a name. A topic id is one. */
export const WORD: TextCodec<string> = { ...TEXT, pattern: '[^.]+' }
export const INTEGER: TextCodec<number> = { pattern: '-?\\d+', parse: Number, format: String }

export function separated<Item>(separator: ',' | ':', item: TextCodec<Item>): TextCodec<readonly Item[]> {
  return {
    pattern: `${item.pattern}(?:${separator}${item.pattern})*`,
    parse: (text) => text.split(separator).map((each) => item.parse(each)),
    format: (items) => items.map((each) => item.format(each)).join(separator),
  }
}

export function json<Value>(): TextCodec<Value> {
  return { pattern: '.+', parse: JSON.parse, format: JSON.stringify }
}

export interface StateDefinition<Key, Value> {
  /** The name of the config has each member of the key in angle brackets. */
  readonly name: string
  readonly key: { readonly [Member in keyof Key]: TextCodec<Key[Member]> }
  readonly value: TextCodec<Value>
  /** The entries are removed together with the topic whose id is in their key. */
  readonly goesWithTopic?: Key extends { topicId: Uuid } ? true : never
}

interface Image {
  readonly configs: ConfigsImage
}

const NONE: ReadonlyMap<string, string> = new Map()

/** An object stands for one kind of entry, and holds no data itself. */
export class TypedState<Key, Value> {
  readonly #definition: StateDefinition<Key, Value>
  /** The fixed texts of the name surround the members of the key. */
  readonly #texts: readonly string[]
  readonly #members: readonly (keyof Key)[]
  readonly #name: RegExp
  readonly #value: RegExp

  constructor(definition: StateDefinition<Key, Value>) {
    const { name, key, value } = definition
    const parts = name.split(/[<>]/)
    const patternOf = (part: string, i: number) =>
      i % 2 === 0 ? part.replaceAll('.', '\\.') : `(${key[part as keyof Key].pattern})`
    this.#definition = definition
    this.#texts = parts.filter((_, i) => i % 2 === 0)
    this.#members = parts.filter((_, i) => i % 2 === 1) as (keyof Key)[]
    this.#name = new RegExp(`^${parts.map(patternOf).join('')}$`, 's')
    this.#value = new RegExp(`^(?:${value.pattern})$`, 's')
  }

  has(image: Image, key: Key): boolean {
    return hiddenConfigs(image).has(this.nameOf(key))
  }

  /** Returns null if the entry is missing, or if its text does not have the pattern of the value. */
  get(image: Image, key: Key): Value | null {
    const text = hiddenConfigs(image).get(this.nameOf(key))
    return text !== undefined && this.#value.test(text) ? this.#definition.value.parse(text) : null
  }

  /** This passes over all hidden configs. */
  keys(image: Image): Key[] {
    const keys: Key[] = []
    for (const name of hiddenConfigs(image).keys()) {
      const key = this.keyOf(name)
      if (key !== undefined) keys.push(key)
    }
    return keys
  }

  /** Returns undefined for the name of any other config. */
  keyOf(name: string): Key | undefined {
    const match = name.startsWith(this.#texts[0]!) ? this.#name.exec(name) : null
    if (match === null) return undefined
    const { key } = this.#definition
    return Object.fromEntries(this.#members.map((member, i) => [member, key[member].parse(match[i + 1]!)])) as Key
  }

  nameOf(key: Key): string {
    let name = this.#texts[0]!
    for (let i = 0; i < this.#members.length; i++) {
      const member = this.#members[i]!
      name += this.#definition.key[member].format(key[member]) + this.#texts[i + 1]!
    }
    return name
  }

  /** Null removes the entry. */
  record(key: Key, value: Value | null): ConfigRecord {
    return {
      type: 'ConfigRecord',
      resourceType: RESOURCE_BROKER,
      resourceName: HIDDEN_BROKER,
      name: this.nameOf(key),
      value: value === null ? null : this.#definition.value.format(value),
    }
  }

  /** Returns no record if the image has that value already. */
  changes(image: Image, key: Key, value: Value | null): ConfigRecord[] {
    const record = this.record(key, value)
    return (hiddenConfigs(image).get(record.name) ?? null) === record.value ? [] : [record]
  }

  /** Returns the records that remove the entries which go with these topics. */
  removalsFor(image: Image, topicIds: ReadonlySet<Uuid>): TopicRemoval[] {
    if (!this.#definition.goesWithTopic) return []
    return this.keys(image).flatMap((key) => {
      const { topicId } = key as { topicId: Uuid }
      return topicIds.has(topicId) ? { topicId, record: this.record(key, null) } : []
    })
  }
}

interface TopicRemoval {
  readonly topicId: Uuid
  readonly record: ConfigRecord
}

/** States with different keys and values fit into one list as this type. */
export type AnyState = Pick<TypedState<unknown, unknown>, 'removalsFor'>

export function isHiddenResource(type: number, name: string): boolean {
  return type === RESOURCE_BROKER && name === HIDDEN_BROKER
}

function hiddenConfigs({ configs }: Image): ReadonlyMap<string, string> {
  return configs.of(RESOURCE_BROKER, HIDDEN_BROKER) ?? NONE
}
