// The rules by which Apache Kafka refuses to load a partition of __consumer_offsets, for one group. One more rule is
// the protocol's own: a member waits only for partitions that another member has.
import type { CoordinatorRecord } from '../../../src/groups/coordinator/contract.ts'
import type { Member } from '../../../src/groups/coordinator/groups/consumer/member.ts'
import { readConsumerRecord } from '../../../src/groups/coordinator/groups/consumer/records.ts'
import { MemberState } from '../../../src/groups/coordinator/groups/modern/member.ts'
import { each, type Partitions } from '../../../src/groups/coordinator/groups/modern/partitions.ts'
import { readShareRecord } from '../../../src/groups/coordinator/groups/share/records.ts'
import { readStreamsRecord } from '../../../src/groups/coordinator/groups/streams/records.ts'

const CLASSIC_GROUP = 2
const CONSUMER_ASSIGNMENT = 8

/** Returns the first rule that the records break, or null. */
function refusalOf(log: readonly CoordinatorRecord[]): string | null {
  const parts = {
    epoch: new Set(),
    targetEpoch: new Set(),
    subscription: new Set(),
    target: new Set(),
    current: new Set(),
    regex: new Set(),
    topology: new Set(),
    stateTopics: new Set(),
  }
  const held = new Map<string, { epoch: number; partitions: string[] }>()
  const targets = new Map<string, string[]>()
  let isClassic = false
  for (const { key, value: bytes } of log) {
    if (key[1] === CLASSIC_GROUP) {
      isClassic = bytes !== null
      if (isClassic && Object.values(parts).some(({ size }) => size > 0))
        return 'a classic group replaces a consumer group that is not deleted'
    }
    const record = readConsumerRecord(key, bytes) ?? readStreamsRecord(key, bytes) ?? readShareRecord(key, bytes)
    if (record === undefined) continue
    const { part, name, value } = record
    if (part === 'current') held.delete(name)
    if (part === 'target') targets.set(name, value === null ? [] : namesOf((value as Member).target))
    if (value === null) {
      parts[part].delete(name)
      if (part === 'subscription' && (parts.current.has(name) || parts.target.has(name)))
        return 'a member is deleted before its assignments'
      if (part === 'targetEpoch' && parts.target.size > 0) return 'the target epoch is deleted before the targets'
      if (part === 'epoch' && parts.subscription.size + parts.targetEpoch.size + parts.stateTopics.size > 0)
        return 'a group is deleted before its members, its target epoch or its topics'
      continue
    }
    if (isClassic) return 'a consumer group replaces a classic group that is not deleted'
    parts[part].add(name)
    // Kafka does not check the assignments of the other kinds.
    if (part !== 'current' || key[1] !== CONSUMER_ASSIGNMENT) continue
    const { epoch, state, assigned, revoking } = (value as Member).current
    const partitions = [...namesOf(assigned), ...namesOf(revoking)]
    const isAnyHeld = (names: string[]) =>
      [...held.values()].some((other) => other.partitions.some((one) => names.includes(one)))
    if (isAnyHeld(partitions)) return 'two members own a partition'
    if (state === MemberState.Unreleased && epoch > 0 && !isAnyHeld(targets.get(name) ?? []))
      return 'a member waits for nobody'
    held.set(name, { epoch, partitions })
  }
  return null
}

function namesOf(partitions: Partitions): string[] {
  return Array.from(each(partitions), ([topicId, partition]) => `${topicId} ${partition}`)
}

/** Compacts a log now and then, and keeps what Kafka would have read without that. */
export class Compactor {
  readonly uncompacted: CoordinatorRecord[] = []
  #compactedCount = 0

  /** Keeps each key's last record, and returns the violations of all records so far. */
  compact(log: CoordinatorRecord[]): string[] {
    this.uncompacted.push(...log.slice(this.#compactedCount))
    const last = new Map(log.map((record) => [`${record.key}`, record]))
    log.splice(0, log.length, ...log.filter((record) => last.get(`${record.key}`) === record))
    this.#compactedCount = log.length
    const refusal = refusalOf(this.uncompacted)
    return refusal === null ? [] : [`Kafka would not load the log: ${refusal}`]
  }
}
