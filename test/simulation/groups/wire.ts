// Simulated clients and the coordinator exchange bytes: each request and response is encoded and decoded in its
// version.

import type { Codec } from '../../../src/base/wire/codec.ts'
import { offsetCommitCodec } from '../../../src/base/wire/generated/08-offset-commit.ts'
import { offsetFetchCodec } from '../../../src/base/wire/generated/09-offset-fetch.ts'
import { joinGroupCodec } from '../../../src/base/wire/generated/11-join-group.ts'
import { heartbeatCodec } from '../../../src/base/wire/generated/12-heartbeat.ts'
import { leaveGroupCodec } from '../../../src/base/wire/generated/13-leave-group.ts'
import { syncGroupCodec } from '../../../src/base/wire/generated/14-sync-group.ts'
import { describeGroupsCodec } from '../../../src/base/wire/generated/15-describe-groups.ts'
import { listGroupsCodec } from '../../../src/base/wire/generated/16-list-groups.ts'
import { deleteGroupsCodec } from '../../../src/base/wire/generated/42-delete-groups.ts'
import { offsetDeleteCodec } from '../../../src/base/wire/generated/47-offset-delete.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { Writer } from '../../../src/base/wire/writer.ts'

type Read = (reader: Reader, version: number) => unknown
type Write = (writer: Writer, version: number, value: unknown) => void

const CODECS: readonly Codec<unknown, unknown>[] = [
  offsetCommitCodec,
  offsetFetchCodec,
  joinGroupCodec,
  heartbeatCodec,
  leaveGroupCodec,
  syncGroupCodec,
  describeGroupsCodec,
  listGroupsCodec,
  deleteGroupsCodec,
  offsetDeleteCodec,
]
const codecOf = (apiKey: number) => CODECS.find(({ key }) => key === apiKey)!

const writer = new Writer()
const reader = new Reader()

function overTheWire(write: Write, read: Read, version: number, value: unknown): unknown {
  writer.rewind()
  write(writer, version, value)
  const bytes = writer.written().slice()
  reader.reset(bytes, new DataView(bytes.buffer), 0, bytes.length, 1 << 24)
  const back = read(reader, version)
  if (reader.remaining !== 0) throw new Error(`${reader.remaining} bytes left`)
  return back
}

export const requestOverTheWire = (apiKey: number, version: number, request: unknown): unknown =>
  overTheWire(codecOf(apiKey).writeRequest, codecOf(apiKey).readRequest, version, request)

export const responseOverTheWire = (apiKey: number, version: number, response: unknown): unknown =>
  overTheWire(codecOf(apiKey).writeResponse, codecOf(apiKey).readResponse, version, response)
