// Says what the private tags of mirrors have changed, for the audit log. Pure. A request may be malformed.
import { type ChangeItem, changeItem } from '../../../base/model/audited-change.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type {
  DescribeLogDirsRequest,
  DescribeLogDirsResponse,
} from '../../../base/wire/generated/35-describe-log-dirs.ts'
import { parsedJson } from '../../../server/api/json-shapes.ts'

export const NEEDS_ALTER = 'this needs Alter on the cluster'

/** The controller has a result for each change, in this order, or one for the whole request. */
export function summarizeMirrorChanges(bytes: Uint8Array, results: readonly { errorCode: number }[]): ChangeItem[] {
  const { links, removedLinks, forgottenTopics, topics } = Object(parsedJson(bytes))
  const texts = [
    ...listOf(links).map(({ name }) => `source ${wordOf(name)}: set its options`),
    ...listOf(removedLinks).map(({ name }) => `source ${wordOf(name)}: remove`),
    ...listOf(forgottenTopics).map(({ name }) => `${wordOf(name)}: mirror again`),
    ...listOf(topics).map(({ name, state }) => `${wordOf(name)}: mirror ${wordOf(Object(state).phase)}`),
  ]
  return texts.map((text, i) => changeItem(text, (results[i] ?? results[0])?.errorCode ?? ErrorCode.None))
}

/** A reload is the only query that changes something. */
export function summarizeMirrorQuery(
  { mirrorQuery }: DescribeLogDirsRequest,
  { mirrorResult, errorCode }: DescribeLogDirsResponse,
): ChangeItem[] {
  const { type, source } = Object(mirrorQuery && parsedJson(mirrorQuery))
  if (type !== 'reload') return []
  const { error } = Object(mirrorResult && parsedJson(mirrorResult))
  const refusal = error === NEEDS_ALTER ? ErrorCode.ClusterAuthorizationFailed : ErrorCode.InvalidRequest
  return [changeItem(`source ${wordOf(source)}: reload its settings`, error === undefined ? errorCode : refusal)]
}

function listOf(value: unknown): Record<string, unknown>[] {
  return Array.isArray(value) ? value.map(Object) : []
}

function wordOf(value: unknown): string {
  return typeof value === 'string' ? value : '?'
}
