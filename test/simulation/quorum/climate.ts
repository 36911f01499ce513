// The kind of world that a seed plays in: how many nodes there are, and what happens to them.
import type { Random } from '../../kit/random.ts'

export type Disturbance =
  | 'power-cut'
  | 'pause'
  | 'divide'
  /** The leader keeps the others. */
  | 'cut-off-follower'
  | 'change-voters'
  /** A node's disk is replaced, and an operator has the new replica take the place of the old one. */
  | 'replace-disk'
  | 'make-snapshot'

export interface Climate {
  readonly voterCount: number
  /** Nodes that do not vote at first. */
  readonly observerCount: number
  /** The part of all messages that is lost. */
  readonly loss: number
  readonly delayMsMax: number
  readonly diskMsMax: number
  /** A follower gets so many in a response. */
  readonly batchesAtOnce: number
  /** How likely a node dies at an effect that matters, to be started anew soon. */
  readonly fragility: number
  /** Each is as likely as it is often here. */
  readonly disturbances: readonly Disturbance[]
  /** Between two disturbances. */
  readonly calmMsMax: number
  readonly chaosMs: number
}

const ANYTHING: readonly Disturbance[] = [
  'power-cut',
  'power-cut',
  'pause',
  'divide',
  'divide',
  'change-voters',
  'change-voters',
  'make-snapshot',
  'make-snapshot',
]
const NEW_DISKS: readonly Disturbance[] = [
  'power-cut',
  'pause',
  'divide',
  'make-snapshot',
  'replace-disk',
  'replace-disk',
]

const HARMLESS: readonly Disturbance[] = ['cut-off-follower', 'make-snapshot']
/** Nothing happens to the leader: it leads on. */
export const QUIET: Partial<Climate> = {
  loss: 0,
  delayMsMax: 10,
  diskMsMax: 10,
  fragility: 0,
  disturbances: HARMLESS,
}

export function climateOf(random: Random): Climate {
  const climate: Climate = {
    voterCount: random.oneOf([1, 3, 3, 3, 5]),
    observerCount: random.oneOf([0, 0, 1, 2]),
    loss: random.oneOf([0, 0, 0.02, 0.2]),
    delayMsMax: random.oneOf([1, 10, 200]),
    diskMsMax: random.oneOf([1, 10, 100]),
    batchesAtOnce: random.oneOf([1, 5, 20]),
    fragility: random.oneOf([0, 0, 0.01, 0.1]),
    disturbances: random.oneOf([ANYTHING, ANYTHING, ANYTHING, NEW_DISKS]),
    calmMsMax: 1500,
    chaosMs: 10_000,
  }
  return random.chance(20) ? { ...climate, ...QUIET } : climate
}

export function isQuiet({ loss, fragility, disturbances }: Climate): boolean {
  return loss === 0 && fragility === 0 && disturbances.every((each) => HARMLESS.includes(each))
}
