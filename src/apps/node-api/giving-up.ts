// Skips a consumer's record that keeps failing, or copies it to a dead-letter topic first.

import { DEAD_LETTER_HEADER } from '../../base/config/groups/dead-letter-topics.ts'
import type { GivingUp } from '../../client/consumer/handler-failures.ts'
import { RecordTooLargeError } from '../../client/log/errors.ts'
import type { ConsumerContext } from './consumer.ts'
import type { Delivered } from './delivered.ts'
import { failureOf } from './failure-text.ts'
import type { MemberSettings } from './member-options.ts'
import type { Reports } from './reports.ts'

/** A share group has as many deliveries by default. */
const DEAD_LETTER_ATTEMPTS = 5

interface Fact {
  readonly key: string
  readonly value: string
}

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
      let fate = 'and skipped'
      if (deadLetterTopic !== undefined) {
        const isCopied = await sendLetter(context, deadLetterTopic, record, factsOf(record, group, error, attempts))
        fate = `and is in ${deadLetterTopic}`
        if (!isCopied)
          reports.notify(
            `${topic}-${partition}: offset ${offset} is too large for ${deadLetterTopic}, so its letter only names it`,
          )
      }
      reports.onGivenUp({ topic, partition, offset, attempts, error }, fate)
    },
  }
}

/**
 * Resolves to false if the record does not fit into the topic. The letter then has only the facts, as a share group's
 * has.
 */
async function sendLetter(context: ConsumerContext, name: string, record: Delivered, facts: Fact[]): Promise<boolean> {
  const { key, value } = record
  const headers = record.headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER))
  try {
    const topic = await context.topic(name)
    try {
      await topic.send({ key, value, headers: [...headers, ...facts] })
      return true
    } catch (error) {
      if (!(error instanceof RecordTooLargeError)) throw error
    }
    await topic.send({ value: null, headers: facts })
    return false
  } catch (cause) {
    throw new Error(`its dead letter cannot be written to ${name}: ${failureOf(cause)}`, { cause })
  }
}

/** The headers are those of a share group's dead letters (KIP-1191), so the same tools read both. */
function factsOf({ topic, partition, offset }: Delivered, group: string, error: unknown, attempts: number): Fact[] {
  const facts = { topic, partition, offset, group, 'delivery.count': attempts, message: failureOf(error) }
  return Object.entries(facts).map(([name, fact]) => ({ key: DEAD_LETTER_HEADER + name, value: `${fact}` }))
}
