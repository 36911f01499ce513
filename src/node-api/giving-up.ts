// Skips a consumer's record that keeps failing, or copies it to a dead-letter topic first.
import type { GivingUp } from '../client/consumer/handler-failures.ts'
import type { RecordInput } from '../client/log/records.ts'
import { DEAD_LETTER_HEADER } from '../config/groups/dead-letter-topics.ts'
import { failureOf } from '../model/open-records.ts'
import type { ConsumerContext } from './consumer.ts'
import type { Delivered } from './delivered.ts'
import type { MemberSettings } from './member-options.ts'
import type { Reports } from './reports.ts'

/** A share group has as many deliveries by default. */
const DEAD_LETTER_ATTEMPTS = 5

/** @internal Returns undefined if records are retried for ever. */
export function givingUpOf(
  context: ConsumerContext,
  { group, maxAttempts, deadLetterTopic }: MemberSettings & { readonly maxAttempts: number | undefined },
  reports: Reports,
): GivingUp<Delivered> | undefined {
  if (maxAttempts === undefined && deadLetterTopic === undefined) return undefined
  return {
    attemptsMax: maxAttempts ?? DEAD_LETTER_ATTEMPTS,
    async giveUp(record, error, attempts) {
      const { topic, partition, offset } = record
      if (deadLetterTopic !== undefined)
        await (await context.topic(deadLetterTopic)).send(deadLetterOf(record, group, error, attempts))
      const fate = deadLetterTopic === undefined ? 'and skipped' : `and is in ${deadLetterTopic}`
      reports.onGivenUp({ topic, partition, offset, attempts, error }, fate)
    },
  }
}

/** The headers are those of a share group's dead letters (KIP-1191), so the same tools read both. */
function deadLetterOf(
  { topic, partition, offset, key, value, headers }: Delivered,
  group: string,
  error: unknown,
  attempts: number,
): RecordInput {
  const facts = { topic, partition, offset, group, 'delivery.count': attempts, message: failureOf(error) }
  const added = Object.entries(facts).map(([name, fact]) => ({ key: DEAD_LETTER_HEADER + name, value: `${fact}` }))
  return { key, value, headers: [...headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER)), ...added] }
}
