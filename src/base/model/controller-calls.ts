// Defines the calls that millrace's tools and brokers make to the active controller, beyond Kafka's protocol. Each
// travels as JSON in one tagged field of an IncrementalAlterConfigs request without resources, which every broker
// forwards. Any other controller responds with no result.
import type { CutReport, Growth } from '../../features/growth/model/growth.ts'
import type { MoveReport } from '../../features/growth/model/key-moves.ts'
import type { KeyHash } from './key-hashes.ts'

export interface ControllerCalls {
  growTopic: {
    readonly topic: string
    readonly from: number
    readonly to: number
    readonly hash: KeyHash
    readonly awaitsReconnects: boolean
    /** The controller knows only the topic's own configs, and a broker's default may compact it too. */
    readonly isCompacted?: boolean
    readonly validateOnly: boolean
  }
  setKeyHash: { readonly topic: string; readonly hash: KeyHash }
  releaseGroup: { readonly topic: string; readonly group: string; readonly isReleased: boolean }
  forgetGrowth: { readonly topic: string }
  restoreGrowth: { readonly topic: string; readonly growth: Growth }
  reportCuts: { readonly reports: readonly CutReport[] }
  reportMoves: { readonly reports: readonly MoveReport[] }
  commitBarrier: Record<string, never>
}

export type ControllerMethod = keyof ControllerCalls

/** The controller responds with no member if it does not know the method. */
export interface ControllerOutcome {
  readonly result?: true
  /** The offset behind the record of `commitBarrier`. */
  readonly endOffset?: number
  readonly error?: { readonly code: number; readonly message: string }
}

export function readOutcome(callResult: Uint8Array | undefined): ControllerOutcome {
  return callResult ? JSON.parse(new TextDecoder().decode(callResult)) : {}
}

export function controllerCall<Method extends ControllerMethod>(method: Method, argument: ControllerCalls[Method]) {
  return { resources: [], validateOnly: false, call: new TextEncoder().encode(JSON.stringify({ method, argument })) }
}
