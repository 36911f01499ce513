// Logs why a connection ended.
import { getSystemErrorName } from 'node:util'
import {
  CLOSED_BAD_FRAME_LENGTH,
  CLOSED_BY_ERROR,
  CLOSED_BY_PEER,
  CLOSED_EVICTED,
  CLOSED_NO_REQUEST,
  CLOSED_OUTPUT_OVERFLOW,
  CLOSED_SLOW_FRAME,
  CLOSED_SLOW_READER,
} from '../../base/native/contract.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import type { Connection } from './connection.ts'

/** Many clients disconnect with these errors, so they are not logged. */
const ROUTINE_ERRORS = new Set(['ECONNRESET', 'EPIPE'])

/** A TLS client begins with these two bytes, which read as the upper half of a length. */
const TLS_HANDSHAKE_RECORD = 0x1603

/** `detail` is that of EVENT_CLOSED. */
export function logClosed(
  log: LimitedLog,
  connection: Connection,
  reason: number,
  detail: number,
  frameBytesMax: number,
): void {
  const fields = () => ({ clientSoftware: connection.clientSoftware, peer: connection.peer })
  if (reason === CLOSED_BAD_FRAME_LENGTH && !connection.isTrusted && detail >> 16 === TLS_HANDSHAKE_RECORD) {
    log.write(
      'warn',
      fields,
      `a client speaks TLS on ${connection.listenerName}, which has none: the connection is closed`,
    )
    return
  }
  if (reason === CLOSED_BAD_FRAME_LENGTH && detail > frameBytesMax) {
    const limit = `socket.request.max.bytes (${frameBytesMax})`
    const message = `a request of ${detail} bytes is longer than ${limit}: the connection is closed`
    // The client will retry the request again and again.
    log.writeSeldom('long request', 'warn', fields, message)
    return
  }
  const message = closedReason(reason, detail)
  if (message !== null) log.write('info', fields, message)
}

/** Says why a connection to another broker ended. */
export function brokerClosedReason(reason: number, detail: number): string {
  if (reason === CLOSED_BY_ERROR) return detail > 0 ? getSystemErrorName(-detail) : 'unknown error'
  if (reason === CLOSED_BAD_FRAME_LENGTH)
    return `a response of ${detail} bytes, which socket.request.max.bytes does not allow`
  return reason === CLOSED_BY_PEER ? 'the broker closed the connection' : 'its response has stalled'
}

/** Returns null for an end that is not worth logging. */
function closedReason(reason: number, detail: number): string | null {
  switch (reason) {
    case CLOSED_BY_ERROR:
      return failure(detail)
    case CLOSED_BAD_FRAME_LENGTH:
      return `a request with an impossible length, ${detail} bytes: the connection is closed`
    case CLOSED_OUTPUT_OVERFLOW:
      return 'the client does not read its responses: the connection is closed'
    case CLOSED_NO_REQUEST:
      return 'no valid request or login within millrace.first.request.timeout.ms: the connection is closed'
    case CLOSED_SLOW_FRAME:
      return 'a partly received request has stalled (millrace.request.progress.timeout.ms): the connection is closed'
    case CLOSED_SLOW_READER:
      return 'the client has not read its responses for connections.max.idle.ms: the connection is closed'
    case CLOSED_EVICTED:
      return 'memory is short, and the client does not read the responses that hold it: the connection is closed'
    default:
      return null
  }
}

function failure(errno: number): string | null {
  const name = errno > 0 ? getSystemErrorName(-errno) : 'unknown error'
  if (name === 'EPROTO') return 'the client has broken the TLS protocol, or sent an alert: the connection is closed'
  return ROUTINE_ERRORS.has(name) ? null : `the connection failed: ${name}`
}
