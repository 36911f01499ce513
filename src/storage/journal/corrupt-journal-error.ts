/** A journal lacks something that was fsynced. Recovery fails with it, and truncates nothing. */
export class CorruptJournalError extends Error {
  override name = 'CorruptJournalError'
}
