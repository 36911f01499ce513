// Generated from schema/51-alter-user-scram-credentials.schema by scripts/generate-codecs.mjs: change that.
// AlterUserScramCredentials: sets and deletes SCRAM passwords. The client salts them.
//
// The tag is millrace's own. A restore has no salted password, and sends the stored key followed by the server key.

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const alterUserScramCredentialsApi = {
  key: 51, name: 'AlterUserScramCredentials', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeAlterUserScramCredentialsRequest, read: readAlterUserScramCredentialsResponse,
} as const
export const alterUserScramCredentialsCodec = /* @__PURE__ */ codecOf(
  alterUserScramCredentialsApi,
  readAlterUserScramCredentialsRequest,
  writeAlterUserScramCredentialsResponse,
)

export interface AlterUserScramCredentialsRequest {
  deletions: ScramCredentialDeletion[]
  upsertions: ScramCredentialUpsertion[]
}

export function readAlterUserScramCredentialsRequest(
  reader: Reader,
  version: number,
): AlterUserScramCredentialsRequest {
  const into: AlterUserScramCredentialsRequest = {
    deletions: [],
    upsertions: [],
  }
  into.deletions = readItems(reader, version, reader.readArrayCount(true, 3, 56), readScramCredentialDeletion)
  into.upsertions = readItems(reader, version, reader.readArrayCount(true, 9, 88), readScramCredentialUpsertion)
  reader.skipTaggedFields()
  return into
}

export function writeAlterUserScramCredentialsRequest(
  writer: Writer,
  version: number,
  value: AlterUserScramCredentialsRequest,
): void {
  writer.writeArrayCount(value.deletions.length, true)
  for (const item of value.deletions) writeScramCredentialDeletion(writer, version, item)
  writer.writeArrayCount(value.upsertions.length, true)
  for (const item of value.upsertions) writeScramCredentialUpsertion(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ScramCredentialDeletion {
  name: string
  mechanism: number
}

function readScramCredentialDeletion(reader: Reader, _version: number): ScramCredentialDeletion {
  const into: ScramCredentialDeletion = {
    name: '',
    mechanism: 0,
  }
  into.name = reader.readString(true)
  into.mechanism = reader.readInt8()
  reader.skipTaggedFields()
  return into
}

function writeScramCredentialDeletion(writer: Writer, _version: number, value: ScramCredentialDeletion): void {
  writer.writeString(value.name, true)
  writer.writeInt8(value.mechanism)
  writer.writeUnsignedVarint(0)
}

export interface ScramCredentialUpsertion {
  name: string
  mechanism: number
  iterations: number
  salt: Uint8Array
  saltedPassword: Uint8Array
  keys?: Uint8Array
}

function readScramCredentialUpsertion(reader: Reader, _version: number): ScramCredentialUpsertion {
  const into: ScramCredentialUpsertion = {
    name: '',
    mechanism: 0,
    iterations: 0,
    salt: new Uint8Array(0),
    saltedPassword: new Uint8Array(0),
  }
  const { view } = reader
  into.name = reader.readString(true)
  const at = reader.take(5)
  into.mechanism = view.getInt8(at)
  into.iterations = view.getInt32(at + 1)
  into.salt = reader.readBytes(true)
  into.saltedPassword = reader.readBytes(true)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.keys = reader.readBytes(true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeScramCredentialUpsertion(writer: Writer, _version: number, value: ScramCredentialUpsertion): void {
  writer.writeString(value.name, true)
  const at = writer.reserve(5)
  writer.view.setInt8(at, value.mechanism)
  writer.view.setInt32(at + 1, value.iterations)
  writer.writeBytes(value.salt, true)
  writer.writeBytes(value.saltedPassword, true)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.keys !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeBytes(value.keys, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface AlterUserScramCredentialsResponse {
  throttleTimeMs: number
  results: AlterUserScramCredentialsResult[]
}

export function readAlterUserScramCredentialsResponse(
  reader: Reader,
  version: number,
): AlterUserScramCredentialsResponse {
  const into: AlterUserScramCredentialsResponse = {
    throttleTimeMs: 0,
    results: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.results = readItems(reader, version, reader.readArrayCount(true, 5, 64), readAlterUserScramCredentialsResult)
  reader.skipTaggedFields()
  return into
}

export function writeAlterUserScramCredentialsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AlterUserScramCredentialsResponse> & Partial<AlterUserScramCredentialsResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.results.length, true)
  for (const item of value.results) writeAlterUserScramCredentialsResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AlterUserScramCredentialsResult {
  user: string
  errorCode: number
  errorMessage: string | null
}

function readAlterUserScramCredentialsResult(reader: Reader, _version: number): AlterUserScramCredentialsResult {
  const into: AlterUserScramCredentialsResult = {
    user: '',
    errorCode: 0,
    errorMessage: '',
  }
  into.user = reader.readString(true)
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeAlterUserScramCredentialsResult(
  writer: Writer,
  _version: number,
  value: AlterUserScramCredentialsResult,
): void {
  writer.writeString(value.user, true)
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
