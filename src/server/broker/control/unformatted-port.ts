// The controller listener of a node that waits for its cluster's id. It tells the founder that this node has none, by
// refusing the handshake of each connection. That precedes any login, and reveals nothing else.
//
// Owner: `millrace format`.
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { LIMITS } from '../../../base/config/limits.ts'
import { isWildcard } from '../../../base/config/listeners.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { acceptTls } from '../../../base/tls/accept.ts'
import { apiVersionsCodec } from '../../../base/wire/generated/18-api-versions.ts'
import { Reader } from '../../../base/wire/reader.ts'
import { RequestHeader, readRequestHeader } from '../../../base/wire/request-header.ts'
import { Frames } from '../../../client/frames.ts'
import { emptyResponse } from '../../api/18-api-versions.ts'
import { cannotListen } from '../listeners.ts'
import type { NodeTls } from '../security/certificates.ts'
import { responseFrame } from './controller-connection.ts'

/** No node that runs responds to ApiVersions with this code. */
export const UNFORMATTED = ErrorCode.NotController

const CONNECTION_MS_MAX = 5000

/** Resolves to the function that closes the listener. */
export async function listenUnformatted(settings: Settings, tls: NodeTls): Promise<() => Promise<void>> {
  const listener = settings.listeners.find(({ name }) => name === settings['controller.listener.names'][0])!
  const options = tls.listeners[listener.name]
  const sockets = new Set<Socket>()
  const server = createServer(async (raw) => {
    sockets.add(raw)
    raw.on('error', () => undefined).once('close', () => sockets.delete(raw))
    raw.setTimeout(CONNECTION_MS_MAX, () => raw.destroy())
    const accepted = options === undefined ? { socket: raw } : await acceptTls(raw, options, CONNECTION_MS_MAX)
    if (typeof accepted === 'string') raw.destroy()
    else refuseHandshake(accepted.socket)
  })
  const { host, port } = listener
  await once(server.listen(isWildcard(host) ? { port } : { host, port }), 'listening').catch((error) => {
    throw cannotListen(listener, error)
  })
  return async () => {
    server.close()
    for (const socket of sockets) socket.destroy()
    await once(server, 'close')
  }
}

function refuseHandshake(socket: Socket): void {
  const frames = new Frames(LIMITS.firstFrameBytesMax)
  socket.on('data', (bytes: Buffer) => {
    try {
      frames.take(bytes, (frame) => socket.end(responseTo(frame)))
    } catch {
      socket.destroy()
    }
  })
}

function responseTo(frame: Buffer): Uint8Array {
  const reader = new Reader()
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
  reader.reset(frame, view, 0, frame.length, LIMITS.firstRequestDecodeBytesMax)
  const header = new RequestHeader()
  readRequestHeader(reader, header)
  if (header.requestApiKey !== apiVersionsCodec.key) throw new Error('only the handshake is served')
  return responseFrame(header, (writer) =>
    apiVersionsCodec.writeResponse(writer, header.requestApiVersion, emptyResponse(UNFORMATTED)),
  )
}
