// Checks that a mirror command has had its effect. Other commands and the brokers change the same topics concurrently,
// so a wait can also end because another change has won. This file is pure.

import type { Phase, StoredMirrors } from '../model/mirror.ts'
import { refusal } from './refusal.ts'

/**
 * Throws unless each named topic is in `expectedPhase` or in one of `interimPhases`, which may still lead there. A
 * topic that is gone does not count, because an operator may delete one that is stuck, to let the others finish.
 */
export function requirePhase(
  { topics }: StoredMirrors,
  topicNames: readonly string[],
  expectedPhase: Phase,
  interimPhases: readonly Phase[] = [],
): void {
  const phasesByName = new Map(topics.map(({ name, state }) => [name, state.phase]))

  const reasons: string[] = []
  for (const name of topicNames) {
    const phase = phasesByName.get(name)
    if (phase === undefined || phase === expectedPhase || interimPhases.includes(phase)) continue
    reasons.push(`${name} is ${phase}, not ${expectedPhase}`)
  }

  if (reasons.length > 0) {
    throw refusal(['another change has overtaken this command: see millrace mirror status', ...reasons])
  }
}
