/** A consumer cannot go on, although the brokers respond: a batch is corrupt, or the topic has been replaced. */
export class UnreadableError extends Error {
  override name = 'UnreadableError'
}
