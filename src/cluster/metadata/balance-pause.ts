// Says which moves a pause of the balancer holds back. Pure.
import { BALANCE_PAUSED } from '../../base/config/balance-definitions.ts'
import type { BalanceSettings } from './balance-state.ts'
import { RESOURCE_BROKER } from './configs.ts'
import type { ImageView } from './image.ts'
import { type Goal, UNHURRIED_GOALS } from './move-notes.ts'

export type Pause = BalanceSettings['paused']

/** An operator has asked for these, or they end what the balancer began. So they run in every mode, and in a pause. */
export const REQUESTED_GOALS: ReadonlySet<Goal | null> = new Set<Goal>(['leaving', 'avoided', 'returned', 'cancelled'])

export function storedPause({ configs }: ImageView): Pause {
  const value = configs.of(RESOURCE_BROKER, '')?.get(BALANCE_PAUSED)?.trim()
  return value === 'all' || value === 'evening-out' ? value : null
}

export function isPaused(pause: Pause, goal: Goal | null): boolean {
  if (pause === 'all') return !REQUESTED_GOALS.has(goal)
  return pause === 'evening-out' && UNHURRIED_GOALS.has(goal)
}
