// Client quotas as the request path uses them (KIP-13, KIP-124, KIP-599).
import type { Caller } from '../../base/model/caller.ts'
import type { QuotaKey } from '../../base/model/quota.ts'

export type ClientQuotaKey = Exclude<QuotaKey, 'connection_creation_rate'>

export interface Quotas {
  /** It is false while the cluster has no quota. The other members may then be skipped. */
  readonly isActive: boolean
  /** It rises with every change of a quota. */
  readonly version: number
  /** Counts bytes, milliseconds of a thread, or partitions. Returns the pause that this quota demands now. */
  charge(caller: Caller, key: ClientQuotaKey, amount: number): number
  /** The most that the caller may use at once; Infinity without a quota. */
  burstOf(caller: Caller, key: ClientQuotaKey): number
  /** The longest pause of the quotas that apply to the API (KIP-219). */
  throttleTimeMs(caller: Caller, apiKey: number): number
}

export const noQuotas: Quotas = {
  isActive: false,
  version: 0,
  charge: () => 0,
  burstOf: () => Number.POSITIVE_INFINITY,
  throttleTimeMs: () => 0,
}
