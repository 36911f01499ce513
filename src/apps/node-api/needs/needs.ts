// Says what each call needs of its topics and of its group, where Kafka's default would lose, skip or repeat a record.
// meet-needs.ts applies that, or refuses. Pure.
//
// | Call                      | Of                | It needs           | Kafka's default     |
// |---------------------------|-------------------|--------------------|---------------------|
// | `work`, `consume --share` | its group         | `FIRST_JOB`        | The log's end       |
// |                           |                   | `COMMITTED_JOBS`   | Aborted jobs too    |
// |                           |                   | `deadLetterNeeds`  | Drops a failed job  |
// | those, and `forward`      | its group         | `holdNeed`         | Deletes by age      |
// | any with dead letters     | their topic       | `letterTopicNeeds` | A week              |
// | `Engine.open`             | each topic        | `ENGINE_TOPIC`     | A week              |
// | `topic`, `topic create`   | an existing topic | `askedNeeds`       | Ignores the request |
//
// A consumer also needs its offsets to stay. No config says that: see kept-offsets.ts.
import {
  DEAD_LETTERS_COPY,
  DEAD_LETTERS_ENABLE,
  DEAD_LETTERS_TOPIC,
} from '../../../base/config/groups/dead-letter-topics.ts'
import { HELD_TOPICS } from '../../../base/config/groups/group-configs.ts'
import { SHARE_OFFSET_RESET } from '../../../base/model/protocol-values.ts'
import type { NamedValue } from '../../../client/admin/configs.ts'

export const SHARE_ISOLATION = 'share.isolation.level'

/** A risk names the harm of an unmet need, and the option and the flag that accept it. */
export interface Risk {
  readonly harm: string
  readonly option: string
  readonly flag: string
}

/** A config has to have this value, or a stronger one. It gets the value if nobody has set it. */
export interface Need extends NamedValue {
  /**
   * This applies if somebody has set a weaker value. A default of ours gives way to that, a program's own wish is
   * refused, and a list is extended. Only a value that millrace itself has set is replaced.
   */
  readonly ifSet: 'give way' | 'refuse' | 'extend' | 'replace'
  readonly risk?: Risk
}

export const DROPPED_JOBS: Risk = {
  harm: 'a job that keeps failing would be dropped',
  option: 'deadLetterTopic: null',
  flag: '--no-dead-letters',
}

/** A leader of millrace takes the start from a worker's fetch, so only Apache Kafka needs this. */
export const FIRST_JOB: Need = {
  name: SHARE_OFFSET_RESET,
  value: 'earliest',
  ifSet: 'give way',
  risk: { harm: 'the jobs that wait would be skipped', option: "from: 'end'", flag: '--from end' },
}

export const COMMITTED_JOBS: Need = {
  name: SHARE_ISOLATION,
  value: 'read_committed',
  ifSet: 'give way',
  risk: {
    harm: 'the jobs of aborted transactions would run',
    option: "isolation: 'read_uncommitted'",
    flag: '--isolation-level read_uncommitted',
  },
}

export function deadLetterNeeds(topic: string): Need[] {
  return [
    { name: DEAD_LETTERS_TOPIC, value: topic, ifSet: 'give way', risk: DROPPED_JOBS },
    { name: DEAD_LETTERS_COPY, value: 'true', ifSet: 'give way', risk: DROPPED_JOBS },
  ]
}

export function holdNeed(topics: Iterable<string>): Need {
  return {
    name: HELD_TOPICS,
    value: [...topics].join(),
    ifSet: 'extend',
    risk: { harm: 'retention would delete the records that wait', option: 'holdRetention: false', flag: '--no-hold' },
  }
}

/** A source's limit may rise, and it applies to compressed batches. So the topic of its letters has none of its own. */
export const LETTER_BYTES_MAX = 1 << 30

/** Only the letters of a share group, which the brokers write, need the topic's consent. */
export function letterTopicNeeds(isOfShareGroup: boolean): Need[] {
  const risk = { ...DROPPED_JOBS, harm: 'dead letters could be lost' }
  return [
    ...(isOfShareGroup ? [{ name: DEAD_LETTERS_ENABLE, value: 'true', ifSet: 'refuse' as const, risk }] : []),
    { name: 'cleanup.policy', value: 'delete', ifSet: 'refuse', risk },
    { name: 'retention.ms', value: '-1', ifSet: 'give way', risk },
    { name: 'retention.bytes', value: '-1', ifSet: 'give way', risk },
    { name: 'max.message.bytes', value: `${LETTER_BYTES_MAX}`, ifSet: 'give way', risk },
  ]
}

/** It is stored with each topic, so that it also holds when a broker opens the directory. */
export const ENGINE_TOPIC: Need = { name: 'retention.ms', value: '-1', ifSet: 'give way' }

export function askedNeeds(config: readonly NamedValue[]): Need[] {
  return config.map(({ name, value }) => ({ name, value, ifSet: 'refuse' }))
}
