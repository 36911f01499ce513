// Encodes a request and decodes its response where no connection is involved.
import type { Codec } from './codec.ts'
import { decodeBudgetFor, Reader } from './reader.ts'
import { Writer } from './writer.ts'

/** Both use the API's latest version. */
export function requestBody<Request>(
  codec: Pick<Codec<Request, unknown>, 'key' | 'maxVersion' | 'writeRequest'>,
  request: Request,
) {
  const writer = new Writer()
  codec.writeRequest(writer, codec.maxVersion, request)
  return { apiKey: codec.key, apiVersion: codec.maxVersion, body: writer.written().slice() }
}

export function responseOf<Response>(
  codec: Pick<Codec<never, Response>, 'readResponse' | 'maxVersion'>,
  body: Uint8Array,
): Response {
  const reader = new Reader()
  reader.reset(
    body,
    new DataView(body.buffer, body.byteOffset, body.length),
    0,
    body.length,
    decodeBudgetFor(body.length),
  )
  return codec.readResponse(reader, codec.maxVersion)
}
