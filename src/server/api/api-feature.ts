// Defines how a feature joins the requests that the control thread serves. `Context` is that of its handlers.

import type { ChangeItem } from '../../base/model/audited-change.ts'
import type { ControllerCall, ControllerOutcome } from '../../base/model/controller-calls.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { BrokerCall } from '../../base/model/private-calls.ts'
import type { DescribeLogDirsRequest, DescribeLogDirsResponse } from '../../base/wire/generated/35-describe-log-dirs.ts'
import type {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../base/wire/generated/44-incremental-alter-configs.ts'
import type { UserScramCredentialRecord } from '../../base/wire/generated/metadata-records.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'

/** A handler gets only arguments that fit the call's example, from callers that have the right which the call needs. */
export interface Handled<Call, Argument, Result, Context> {
  readonly call: Call
  serve(argument: Argument, context: Context): Promise<Result>
}

/** The handler rejects with the reason if it refuses the call. */
export type HandledByBroker<Context, Argument = unknown, Result = unknown> = Handled<
  BrokerCall<Argument, Result>,
  Argument,
  Result,
  Context
>

/** The handler resolves to the error. After a success it resolves to null, or to what the caller learns. */
export type HandledByController<Context, Argument = unknown> = Handled<
  ControllerCall<Argument>,
  Argument,
  ApiError | Pick<ControllerOutcome, 'endOffset'> | null,
  Context
>

export interface TopicDeletion {
  readonly topics: readonly string[]
  readonly timeoutMs: number
  /** The audit log notes each denial, so a feature asks only about the topics that concern it. */
  isAllowed(topic: string): boolean
}

type LogDirsTags = Promise<Partial<DescribeLogDirsResponse>>
type AlteredResources = IncrementalAlterConfigsResponse['responses']

export interface ApiFeature<Context> {
  readonly brokerCalls?: readonly HandledByBroker<Context>[]
  readonly controllerCalls?: readonly HandledByController<Context>[]
  /** Returns why these topic configs need Alter on the cluster, or null. */
  whyReserved?(configs: ReadonlyMap<string, string | null>): string | null
  /** A broker awaits this before it has topics deleted. Resolves to why none of them may be deleted, or to null. */
  beforeDeletion?(deletion: TopicDeletion): Promise<string | null>
  /** The state that arrives with a topic may have these members: see client/admin/travelling-state.ts. */
  readonly travelling?: { readonly example: object; readonly optional: readonly string[] }

  // The rest serves private tags that are released. Anything new is a call.

  /** Serves a DescribeLogDirs in place of the core, or returns null if it lacks the feature's tag. */
  logDirsTunnel?(request: DescribeLogDirsRequest, context: Context): LogDirsTags | null
  /** Returns the audit log's items, if such a request asks for a change. */
  summarizeLogDirsTunnel?(request: DescribeLogDirsRequest, response: DescribeLogDirsResponse): ChangeItem[]
  /** Resolves to the feature's tags in an ordinary response to DescribeLogDirs. */
  logDirsTags?(request: DescribeLogDirsRequest, context: Context): LogDirsTags
  /** The active controller serves an IncrementalAlterConfigs with this in place of the core. */
  readonly configsTunnel?: {
    isUsedBy(request: IncrementalAlterConfigsRequest): boolean
    serve(request: IncrementalAlterConfigsRequest, context: Context): Promise<AlteredResources>
    /** Returns the audit log's items. */
    summarize(request: IncrementalAlterConfigsRequest, responses: AlteredResources): ChangeItem[]
  }
  /** Encrypts the users' credentials for DescribeUserScramCredentials. */
  readonly sealer?: { seal(credentials: readonly UserScramCredentialRecord[]): Promise<Uint8Array> } | undefined
}

export function configsTunnelOf<Context>(
  request: IncrementalAlterConfigsRequest,
  features: readonly ApiFeature<Context>[],
) {
  return features.find(({ configsTunnel }) => configsTunnel?.isUsedBy(request))?.configsTunnel
}

/** Resolves to the refusal of the first feature that has one, or to null. */
export async function prepareDeletion(
  deletion: TopicDeletion,
  features: readonly Pick<ApiFeature<unknown>, 'beforeDeletion'>[],
): Promise<ApiError | null> {
  for (const feature of features) {
    const message = (await feature.beforeDeletion?.(deletion)) ?? null
    if (message !== null) return { code: ErrorCode.PolicyViolation, message }
  }
  return null
}
