// Serves the calls of base/model/controller-calls.ts. Runs on the control thread of the active controller.
import { Operation } from '../../base/model/acl.ts'
import type { ControllerCalls, ControllerMethod, ControllerOutcome } from '../../base/model/controller-calls.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { KEY_HASHES } from '../../base/model/key-hashes.ts'
import type { ApiError, GrowthChange } from '../../cluster/controller/commands.ts'
import type { Growth } from '../../features/growth/model/growth.ts'
import { MOVE_EVENTS } from '../../features/growth/model/key-moves.ts'
import type { ControlContext } from './define-api.ts'
import { isLike, parsedJson, serveJsonCall } from './json-shapes.ts'
import { withinMutationQuota } from './mutation-quota.ts'
import {
  clusterDenied,
  groupDenied,
  isClusterAllowed,
  isGroupAllowed,
  isTopicAllowed,
  topicDenied,
} from './permissions.ts'

interface Handler<Argument> {
  /** An argument must have these members, with these types. */
  readonly example: Argument
  /** Checks the caller's rights, and resolves to the error. After a success it is null, or what the caller learns. */
  serve(argument: Argument, context: ControlContext): Promise<ApiError | Pick<ControllerOutcome, 'endOffset'> | null>
}

const MOVE_EXAMPLE = { phase: 'copying', isKept: false, droppedBy: [0], partitionEpoch: 0, formerCut: 0 } as const
export const GROWTH_EXAMPLE: Growth = { hash: 'murmur2', steps: [{ from: 0, to: 0, cuts: [0], moves: [MOVE_EXAMPLE] }] }
/** These members of `GROWTH_EXAMPLE` may be missing. */
export const OPTIONAL_IN_GROWTH = ['moves', 'isKept', 'droppedBy', 'partitionEpoch', 'formerCut']

const MALFORMED: ApiError = { code: ErrorCode.InvalidRequest, message: 'The call is malformed.' }

const HANDLERS: { readonly [Method in ControllerMethod]: Handler<ControllerCalls[Method]> } = {
  growTopic: {
    example: {
      topic: '',
      from: 0,
      to: 0,
      hash: 'murmur2',
      awaitsReconnects: false,
      isCompacted: false,
      validateOnly: false,
    },
    serve: growTopic,
  },
  setKeyHash: {
    example: { topic: '', hash: 'murmur2' },
    serve: async ({ topic, hash }, context) =>
      KEY_HASHES.includes(hash) ? alterGrowth(topic, { type: 'hash', hash }, context) : MALFORMED,
  },
  releaseGroup: {
    example: { topic: '', group: '', isReleased: false },
    serve: async ({ topic, group, isReleased }, context) =>
      isGroupAllowed(context, Operation.Describe, group)
        ? alterGrowth(topic, { type: isReleased ? 'release' : 'hold', group }, context)
        : groupDenied,
  },
  forgetGrowth: {
    example: { topic: '' },
    serve: ({ topic }, context) => alterGrowth(topic, { type: 'forget' }, context),
  },
  restoreGrowth: {
    example: { topic: '', growth: GROWTH_EXAMPLE },
    serve: ({ topic, growth }, context) => alterGrowth(topic, { type: 'restore', growth }, context),
  },
  reportCuts: {
    example: { reports: [{ topicId: '', from: 0, parent: 0, leaderEpoch: 0, cut: 0 }] },
    serve: async ({ reports }, context) =>
      isClusterAllowed(context, Operation.ClusterAction)
        ? (await context.submit('report-cuts', { reports })).error
        : clusterDenied,
  },
  reportMoves: {
    example: { reports: [{ topicId: '', from: 0, parent: 0, event: 'copied', brokerId: 0, partitionEpoch: 0 }] },
    serve: async ({ reports }, context) => {
      if (!isClusterAllowed(context, Operation.ClusterAction)) return clusterDenied
      if (!reports.every(({ event }) => MOVE_EVENTS.includes(event))) return MALFORMED
      return (await context.submit('report-moves', { reports, wallMs: context.wallMs() })).error
    },
  },
  commitBarrier: {
    example: {},
    serve: async (_, context) => {
      if (!isClusterAllowed(context, Operation.ClusterAction)) return clusterDenied
      const barrier = await context.submit('commit-barrier', {})
      return barrier.error ?? { endOffset: barrier.endOffset }
    },
  },
}

/** Brokers make these calls by themselves. They change nothing that a user has asked for. */
const UNAUDITED: readonly unknown[] = ['reportCuts', 'reportMoves', 'commitBarrier'] satisfies ControllerMethod[]

/** The call is `{ method, argument }`, and the response a `ControllerOutcome`. */
export function serveControllerCall(bytes: Uint8Array, context: ControlContext): Promise<Uint8Array> {
  return serveJsonCall(bytes, HANDLERS, (method, argument) => outcomeOf(method, argument, context))
}

/** Returns the audit log's items for a call. */
export function summarizeControllerCall(bytes: Uint8Array): string[] | null {
  const call = parsedJson(bytes) as { method?: unknown; argument?: { validateOnly?: unknown } } | null | undefined
  if (UNAUDITED.includes(call?.method) || call?.argument?.validateOnly === true) return null
  return [JSON.stringify(call ?? null)]
}

async function outcomeOf<Method extends ControllerMethod>(
  method: Method,
  argument: unknown,
  context: ControlContext,
): Promise<ControllerOutcome> {
  const handler: Handler<ControllerCalls[Method]> = HANDLERS[method]
  const optional = [...OPTIONAL_IN_GROWTH, 'isCompacted']
  const served = isLike(argument, handler.example, optional) ? await handler.serve(argument, context) : MALFORMED
  return served !== null && 'code' in served ? { error: served } : { result: true, ...served }
}

/** A growth needs the same right as CreatePartitions, and counts against the same quota. */
async function growTopic(argument: ControllerCalls['growTopic'], context: ControlContext): Promise<ApiError | null> {
  const { topic: name, from, to, hash, validateOnly } = argument
  if (!isTopicAllowed(context, Operation.Alter, name)) return topicDenied
  if (!KEY_HASHES.includes(hash)) return MALFORMED

  const [result] = await withinMutationQuota(context, {
    topics: [{ name }],
    validateOnly,
    strictFrom: 0,
    partitionsOf: () => to - from,
    submit: async (admitted) =>
      admitted.length === 0
        ? []
        : [{ name, ...(await context.submit('grow-topic', { ...argument, wallMs: context.wallMs() })) }],
  })
  return result!.error
}

async function alterGrowth(topic: string, change: GrowthChange, context: ControlContext): Promise<ApiError | null> {
  if (!isTopicAllowed(context, Operation.Alter, topic)) return topicDenied
  return (await context.submit('alter-growth', { topic, change })).error
}
