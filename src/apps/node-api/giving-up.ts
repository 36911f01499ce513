// A consumer's failure policy sets the backoff of a failing record, and then skips it or writes its dead letter.

import { DEAD_LETTER_HEADER } from '../../base/config/groups/dead-letter-topics.ts'
import { backoffMsAfter } from '../../base/lib/backoff.ts'
import type { FailurePolicy } from '../../client/consumer/handler-failures.ts'
import { BACKOFF_MS } from '../../client/routing/retries.ts'
import type { ConsumerContext } from './consumer.ts'
import type { Delivered } from './delivered.ts'
import { backoffOf, givesUpUndecodable } from './failure-options.ts'
import { failureOf } from './failure-text.ts'
import type { MemberSettings } from './member-options.ts'
import type { Reports } from './reports.ts'

/** A share group has as many deliveries by default. */
const DEAD_LETTER_ATTEMPTS = 5
/**
 * By default the backoff of a record doubles up to this limit. It trades the load on a failing dependency against the
 * delay after that has recovered, and was chosen, not measured.
 */
const BACKOFF_MS_MAX = 10_000

interface Fact {
  readonly key: string
  readonly value: string
}

/** @internal */
export function failurePolicyOf(
  context: ConsumerContext,
  settings: MemberSettings,
  reports: Reports,
): FailurePolicy<Delivered> {
  const { group, maxAttempts, deadLetterTopic } = settings
  const doubling = (attemptCount: number) => backoffMsAfter(attemptCount - 1, BACKOFF_MS, BACKOFF_MS_MAX)
  let isStalled = false

  async function copy(name: string, record: Delivered, facts: Fact[]): Promise<void> {
    const where = `${record.topic}-${record.partition}: offset ${record.offset}`
    try {
      await sendLetter(context, name, record, facts)
      isStalled = false
    } catch (cause) {
      const error = new Error(`its dead letter cannot be written to ${name}: ${failureOf(cause)}`, { cause })
      // The program's `onError` may ignore the errors of handlers, and this is none.
      if (!isStalled && settings.onError !== undefined) reports.notify(`${where} waits, because ${error.message}`)
      isStalled = true
      throw error
    }
  }

  return {
    attemptsMax: maxAttempts ?? (deadLetterTopic === undefined ? Number.POSITIVE_INFINITY : DEAD_LETTER_ATTEMPTS),
    givesUpUndecodable: givesUpUndecodable(settings),
    backoffMsAfter: backoffOf(settings, doubling, (text) => reports.notify(text)),
    async giveUp(record, error, attempts, isRejected) {
      const { topic, partition, offset } = record
      const why = error === undefined ? `its handler has ${isRejected ? 'rejected' : 'released'} it` : failureOf(error)
      if (deadLetterTopic !== undefined)
        await copy(deadLetterTopic, record, factsOf(record, group, why, attempts, error))
      const fate = deadLetterTopic === undefined ? 'and skipped' : `and is in ${deadLetterTopic}`
      reports.onGivenUp({ topic, partition, offset, attempts, error }, isRejected ? null : fate)
    },
  }
}

async function sendLetter(context: ConsumerContext, name: string, record: Delivered, facts: Fact[]): Promise<void> {
  const { key, value } = record
  const headers = record.headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER))
  const topic = await context.topic(name)
  await topic.send({ key, value, headers: [...headers, ...facts] })
}

/**
 * @internal The headers are those of a share group's dead letters (KIP-1191), so the same tools read both. There,
 * `failure` has the error.
 */
export function factsOf(
  { topic, partition, offset }: Pick<Delivered, 'topic' | 'partition' | 'offset'>,
  group: string,
  message: string,
  attempts: number,
  error: unknown,
): Fact[] {
  const facts = {
    topic,
    partition,
    offset,
    group,
    'delivery.count': attempts,
    message,
    ...(error !== undefined && { failure: message }),
  }
  return Object.entries(facts).map(([name, fact]) => ({ key: DEAD_LETTER_HEADER + name, value: `${fact}` }))
}
