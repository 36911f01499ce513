import type { TopicPartition } from './partitions.ts'

/** A consumer cannot go on, although the brokers respond: a batch is corrupt, or the topic has been replaced. */
export class UnreadableError extends Error {
  override name = 'UnreadableError'
}

export function unreadable(partition: string, offset: number, cause: unknown): UnreadableError {
  return new UnreadableError(`${partition}: the batch at offset ${offset} cannot be read: ${(cause as Error).message}`)
}

/** The broker may be an engine, which has no command. */
export function lostOnBroker({ topic, partition }: TopicPartition): Error {
  const remedy = `engine.acceptLoss() in an engine, and otherwise millrace topic accept-loss ${topic}:${partition}`
  return new Error(`the disk has lost it, and no replica has it. To go on without it: ${remedy}`)
}
