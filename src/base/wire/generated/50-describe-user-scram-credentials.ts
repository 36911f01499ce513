// Generated from schema/50-describe-user-scram-credentials.schema by scripts/generate-codecs.mjs: change that.
// DescribeUserScramCredentials: which users have a SCRAM password, not the passwords.
//
// The tags are millrace's own. `sealedKeys` has all credentials, encrypted with millrace.state.secret.
// It is empty without a secret.

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeUserScramCredentialsApi = {
  key: 50, name: 'DescribeUserScramCredentials', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeDescribeUserScramCredentialsRequest, read: readDescribeUserScramCredentialsResponse,
} as const
export const describeUserScramCredentialsCodec = /* @__PURE__ */ codecOf(
  describeUserScramCredentialsApi,
  readDescribeUserScramCredentialsRequest,
  writeDescribeUserScramCredentialsResponse,
)

export interface DescribeUserScramCredentialsRequest {
  users: UserName[] | null
  withKeys?: boolean
}

export function readDescribeUserScramCredentialsRequest(
  reader: Reader,
  version: number,
): DescribeUserScramCredentialsRequest {
  const into: DescribeUserScramCredentialsRequest = {
    users: [],
  }
  const usersCount = reader.readNullableArrayCount(true, 2, 48)
  into.users = usersCount < 0 ? null : readItems(reader, version, usersCount, readUserName)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.withKeys = reader.readBool()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeDescribeUserScramCredentialsRequest(
  writer: Writer,
  version: number,
  value: DescribeUserScramCredentialsRequest,
): void {
  writer.writeNullableArrayCount(value.users === null ? -1 : value.users.length, true)
  if (value.users !== null) {
    for (const item of value.users) writeUserName(writer, version, item)
  }
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.withKeys !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeBool(value.withKeys)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface UserName {
  name: string
}

function readUserName(reader: Reader, _version: number): UserName {
  const into: UserName = {
    name: '',
  }
  into.name = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeUserName(writer: Writer, _version: number, value: UserName): void {
  writer.writeString(value.name, true)
  writer.writeUnsignedVarint(0)
}

export interface DescribeUserScramCredentialsResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  results: DescribeUserScramCredentialsResult[]
  sealedKeys?: Uint8Array
}

export function readDescribeUserScramCredentialsResponse(
  reader: Reader,
  version: number,
): DescribeUserScramCredentialsResponse {
  const into: DescribeUserScramCredentialsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
    results: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.results = readItems(reader, version, reader.readArrayCount(true, 6, 104), readDescribeUserScramCredentialsResult)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.sealedKeys = reader.readBytes(true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeDescribeUserScramCredentialsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeUserScramCredentialsResponse> & Partial<DescribeUserScramCredentialsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.results.length, true)
  for (const item of value.results) writeDescribeUserScramCredentialsResult(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.sealedKeys !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeBytes(value.sealedKeys, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface DescribeUserScramCredentialsResult {
  user: string
  errorCode: number
  errorMessage: string | null
  credentialInfos: CredentialInfo[]
}

function readDescribeUserScramCredentialsResult(reader: Reader, version: number): DescribeUserScramCredentialsResult {
  const into: DescribeUserScramCredentialsResult = {
    user: '',
    errorCode: 0,
    errorMessage: '',
    credentialInfos: [],
  }
  into.user = reader.readString(true)
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  into.credentialInfos = readItems(reader, version, reader.readArrayCount(true, 6, 56), readCredentialInfo)
  reader.skipTaggedFields()
  return into
}

function writeDescribeUserScramCredentialsResult(
  writer: Writer,
  version: number,
  value: DescribeUserScramCredentialsResult,
): void {
  writer.writeString(value.user, true)
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.credentialInfos.length, true)
  for (const item of value.credentialInfos) writeCredentialInfo(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface CredentialInfo {
  mechanism: number
  iterations: number
}

function readCredentialInfo(reader: Reader, _version: number): CredentialInfo {
  const into: CredentialInfo = {
    mechanism: 0,
    iterations: 0,
  }
  const { view } = reader
  const at = reader.take(5)
  into.mechanism = view.getInt8(at)
  into.iterations = view.getInt32(at + 1)
  reader.skipTaggedFields()
  return into
}

function writeCredentialInfo(writer: Writer, _version: number, value: CredentialInfo): void {
  const at = writer.reserve(5)
  writer.view.setInt8(at, value.mechanism)
  writer.view.setInt32(at + 1, value.iterations)
  writer.writeUnsignedVarint(0)
}
