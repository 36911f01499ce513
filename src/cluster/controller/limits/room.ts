// Decides whether the metadata has room for what a user's command adds. Pure.
//
// Each kind has a limit of its own, so a tenant who fills the room for group configs keeps nobody from a new topic or
// ACL. A change that adds nothing always fits, so metadata beyond a limit can be changed and deleted. The cluster's own
// commands ask for no room, because they must not fail, and store only a little for each broker and partition.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import type { ApiError } from '../commands.ts'
import type { ControllerState } from '../state.ts'
import { growthBy, type Sizes } from './metadata-sizes.ts'

/** One object serves one command, and counts what its earlier items have taken. */
export class Room {
  readonly #state: ControllerState
  readonly #sizes: Sizes
  #topicCount: number
  #partitionCount: number

  constructor(state: ControllerState) {
    this.#state = state
    this.#sizes = new Map(state.sizes.current())
    this.#topicCount = state.image.topics.count
    this.#partitionCount = state.image.topics.partitionCount
  }

  /** Takes the room for all of these records, or returns why they do not fit. */
  take(records: readonly AnyMetadataRecord[]): ApiError | null {
    const { image, settings } = this.#state
    if (settings.limits === undefined) return null
    const { topicsMax, partitionsMax, bytesMax } = settings.limits
    const countOf = (wanted: string) => records.reduce((count, { type }) => count + (type === wanted ? 1 : 0), 0)
    const topics = countOf('TopicRecord')
    const partitions = countOf('PartitionRecord')
    const growth = [...growthBy(records, image)]

    if (exceeds(this.#topicCount, topics, topicsMax)) return refusal(`${topicsMax} topics`, 'topics')
    if (exceeds(this.#partitionCount, partitions, partitionsMax))
      return refusal(`${partitionsMax} partitions`, 'partitions')
    for (const [kind, bytes] of growth) {
      if (exceeds(this.#sizes.get(kind) ?? 0, bytes, bytesMax)) return refusal(`${bytesMax} bytes of ${kind}`, 'bytes')
    }

    this.#topicCount += topics
    this.#partitionCount += partitions
    for (const [kind, bytes] of growth) this.#sizes.set(kind, (this.#sizes.get(kind) ?? 0) + bytes)
    return null
  }
}

function exceeds(present: number, added: number, limit: number): boolean {
  return added > 0 && present + added > limit
}

function refusal(limit: string, unit: 'topics' | 'partitions' | 'bytes'): ApiError {
  return {
    code: ErrorCode.PolicyViolation,
    message: `The cluster would have more than ${limit}. Delete some, or raise millrace.metadata.${unit}.max on the controllers.`,
  }
}
