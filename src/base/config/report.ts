// Collects what the resolution of settings finds: problems, warnings and notes.
import type { Values } from './definitions.ts'

export interface Report {
  /** Reports that `key` is invalid. `reason` follows "key=value (source)" in the message. */
  problem(key: keyof Values, reason: string): void
  warn(line: string): void
  /** Says which value was chosen where the operator set none, and why. */
  note(line: string): void
  isGiven(key: keyof Values): boolean
}
