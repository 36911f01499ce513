/** A record of the metadata log contradicts those before it: the log is corrupt, or something else has written it. */
export class MetadataError extends Error {
  override name = 'MetadataError'
}
