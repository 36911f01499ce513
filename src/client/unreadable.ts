/** A consumer cannot go on, although the brokers respond: a batch is corrupt, or the topic has been replaced. */
export class UnreadableError extends Error {
  override name = 'UnreadableError'
}

export function unreadable(partition: string, offset: number, cause: unknown): UnreadableError {
  return new UnreadableError(`${partition}: the batch at offset ${offset} cannot be read: ${(cause as Error).message}`)
}
