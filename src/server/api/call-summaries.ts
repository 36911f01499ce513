// Says what a private call to a broker or to the controller has changed, for the audit log. Pure.
//
// A call counts as a change unless its definition shows that it is none, so a new call needs nothing here.
import { Operation } from '../../base/model/acl.ts'
import { type AuditedChange, type ChangeItem, changeItem } from '../../base/model/audited-change.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { CallDefinition, CallOutcome } from '../../base/model/private-calls.ts'
import type { ApiFeature } from './api-feature.ts'
import { controllerCallsOf } from './controller-calls.ts'
import type { ControlContext } from './define-api.ts'
import { parsedJson } from './json-shapes.ts'
import { brokerCallsOf } from './private-calls.ts'

type Features = readonly ApiFeature<ControlContext>[]

/** The audit log shows no more of an item. */
const TEXT_CHARACTERS_MAX = 1024

/** A call with one of these rights only reads, or is a node's own. */
const UNAUDITED: ReadonlySet<Operation | null> = new Set([
  Operation.Describe,
  Operation.DescribeConfigs,
  Operation.ClusterAction,
])

/** Returns the call in the private tag of a request, or null if it has none that this node knows. */
export function callIn({ call: bytes }: { readonly call?: Uint8Array | undefined }, features: Features) {
  if (!bytes) return null
  const { method, argument } = (parsedJson(bytes) ?? {}) as { method?: unknown; argument?: unknown }
  const handler = [...brokerCallsOf(features), ...controllerCallsOf(features)].find(
    ({ call }) => call.method === method,
  )
  return handler === undefined ? null : { call: handler.call as CallDefinition<unknown>, argument }
}

/** Whether the request only validates. A call says so in its argument, whatever the request around it says. */
export function isTrial(
  request: Parameters<typeof callIn>[0] & { readonly validateOnly?: boolean },
  features: Features,
): boolean {
  return (request.call ? Object(callIn(request, features)?.argument) : request).validateOnly === true
}

export function summarizeCall(
  request: Parameters<typeof callIn>[0],
  { callResult }: { readonly callResult?: Uint8Array | undefined },
  features: Features,
): AuditedChange | null {
  const sent = callIn(request, features)
  if (sent === null || !callResult) return null
  const { call, argument } = sent
  if (call.onlyReads || UNAUDITED.has(call.needs) || call.method.startsWith('describe')) return null
  const { result, error } = (parsedJson(callResult) ?? {}) as CallOutcome<unknown>
  // A broker's call in the controller's tag, or the reverse, is not served.
  if (result === undefined && error === undefined) return null
  const refusals = error === undefined ? (call.refusalsIn?.(result) ?? []) : []
  const itemOf = (text: string, i: number): ChangeItem =>
    changeItem(text, error?.code ?? (refusals[i] ? ErrorCode.InvalidRequest : ErrorCode.None))
  return { api: call.method, items: textsOf(argument).map(itemOf) }
}

/** Each element of the argument's first list is an item, so that a long list hides none. */
function textsOf(argument: unknown): string[] {
  const [name, list] = Object.entries(Object(argument)).find(([, each]) => Array.isArray(each) && each.length > 0) ?? []
  if (name === undefined) return [textOf(argument)]
  const rest = textOf({ ...Object(argument), [name]: undefined })
  return (list as unknown[]).map((each) => (rest === '{}' ? textOf(each) : `${textOf(each)} ${rest}`))
}

/** An argument that was refused may be nested more deeply than the stack allows. */
function textOf(value: unknown): string {
  try {
    return JSON.stringify(value ?? null).slice(0, TEXT_CHARACTERS_MAX)
  } catch {
    return 'a malformed argument'
  }
}
