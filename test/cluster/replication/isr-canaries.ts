// Bugs that isr-histories.test.ts builds into its leader, and must find.
import type { Canary } from '../../simulation/canary.ts'

export type Bug = 'none' | 'takes a lost response for a rejection' | 'forgets the epochs of brokers'

const breaks = /is in sync and ends at/

export const CANARIES: Readonly<Record<string, Canary<never, Bug>>> = {
  'a leader takes a lost response for a rejection': { breaks, bug: 'takes a lost response for a rejection' },
  'a leader forgets the epochs of brokers': { breaks, bug: 'forgets the epochs of brokers' },
}
