// Counts a user's changes against her `producer_byte_rate`, as if she produced to `_schemas` herself.

import { realClock } from '../../../base/lib/real-env.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { QuotaKey } from '../../../base/model/quota.ts'
import type { RegistryHost } from '../contract.ts'
import { Code, refuse } from '../state/errors.ts'

/**
 * A waiting request holds one of the connections that all users share, so a longer pause refuses it. A producer that
 * stays at its quota has shorter ones. The time was chosen, not measured.
 */
const PAUSE_MS_MAX = 5000

/** Resolves when the caller may write so many bytes. */
export async function awaitQuota(host: Calls<RegistryHost>, caller: Caller, bytes: number): Promise<void> {
  const pauseMs = await host.charge(caller, bytes, PAUSE_MS_MAX)
  if (pauseMs > PAUSE_MS_MAX)
    refuse(
      Code.Busy,
      `${caller.principal} exceeds its ${QuotaKey.Produce}: try again in ${Math.ceil(pauseMs / 1000)} s.`,
    )
  if (pauseMs > 0) await realClock.sleep(pauseMs)
}
