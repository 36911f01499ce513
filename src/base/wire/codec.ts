// The two objects that are generated for each API off the hot path.
//
// `heartbeatApi` is the client's half, which `Client.request` takes. `heartbeatCodec` encodes and decodes in both
// directions. They are separate because a bundler keeps all of an object or none of it, and the command line tool
// should not load the server's half.
import type { Api } from './generated/apis.ts'
import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

type Read<Message> = (reader: Reader, version: number) => Message
type Write<Message> = (writer: Writer, version: number, message: Message) => void

/**
 * A response as a handler returns it. The gate (server/api/gate.ts) adds throttle_time_ms; without one, 0 is encoded.
 */
export type Unthrottled<Response> = Omit<Response, 'throttleTimeMs'>

export interface Codec<Request, Response> extends Api {
  readRequest(reader: Reader, version: number): Request
  writeRequest(writer: Writer, version: number, request: Request): void
  readResponse(reader: Reader, version: number): Response
  writeResponse(writer: Writer, version: number, response: Response | Unthrottled<Response>): void
}

/** An entry of a table of codecs. Only the codec itself knows its message types. */
// biome-ignore lint/suspicious/noExplicitAny: the readers and writers of one codec fit together by construction.
export type AnyCodec = Codec<any, any>

export function codecOf<Request, Response>(
  { write, read, ...api }: Api & { readonly write: Write<Request>; readonly read: Read<Response> },
  readRequest: Read<Request>,
  writeResponse: Write<Unthrottled<NoInfer<Response>>>,
): Codec<Request, Response> {
  return { ...api, readRequest, writeRequest: write, readResponse: read, writeResponse }
}
