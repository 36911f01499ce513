// Request and response headers. Hot: reading one allocates nothing, whatever its client id.

import { requestHeaderVersion } from './generated/apis.ts'
import { type RequestHeader, readRequestHeader as readFields } from './generated/headers.ts'
import type { Reader } from './reader.ts'
import { decodeText } from './text.ts'

export {
  RequestHeader,
  ResponseHeader,
  readResponseHeader,
  writeRequestHeader,
  writeResponseHeader,
} from './generated/headers.ts'

/**
 * Reads the header in the version that its API key and version require, and leaves the reader at the body. For an
 * unknown key it reads only the fields common to all headers, for the log line; the start of the body is then unknown.
 * Returns the header's version, or -1 for such a key.
 */
export function readRequestHeader(reader: Reader, into: RequestHeader): number {
  const at = reader.take(4)
  reader.position = at
  const version = requestHeaderVersion(reader.view.getInt16(at), reader.view.getInt16(at + 2))
  readFields(reader, version === 2 ? 2 : 1, into)
  return version
}

/** The limit on a client id in a log line. */
const SHOWN_BYTES_MAX = 100

/** The client id of the header just read, truncated for a log line. It is not charged to the decode budget. */
export function shownClientId(reader: Reader, header: RequestHeader): string | null {
  if (header.clientIdLength < 0) return null
  return decodeText(reader.bytes, header.clientIdOffset, Math.min(header.clientIdLength, SHOWN_BYTES_MAX))
}
