// The parameters that a seed chooses: the properties of brokers and clients, and the faults that hit them.
import type { Random } from '../../kit/random.ts'

export type Disturbance =
  /** A broker's process dies, or its machine: it is the same to others. */
  | 'crash'
  | 'pause'
  /** Another broker leads a partition from now on; the last leader does not know yet. */
  | 'move'
  /** A leader's records reach no other replica for a while, and it knows that soon. */
  | 'stall'
  | 'divide'
  | 'crash-client'
  /** The process resumes later, when another may have replaced it. */
  | 'pause-client'
  /** The level of the feature transaction.version. */
  | 'change-level'

export interface Climate {
  readonly applicationCount: number
  /** The number of partitions of the topic that applications write to. */
  readonly partitionCount: number
  /** The initial level of the feature transaction.version. At 2, clients use version 2. */
  readonly level: number
  /** The part of clients that know version 1 only. */
  readonly oldClients: number
  /** The probability that such a client continues after an unacknowledged batch without a new epoch. */
  readonly carelessness: number
  readonly loss: number
  readonly delayMsMax: number
  /** The part of all messages that may take up to `lateMsMax`. */
  readonly lateness: number
  readonly lateMsMax: number
  readonly diskMsMax: number
  readonly replicationMsMax: number
  /** How long a broker may be behind the metadata. */
  readonly metadataMsMax: number
  readonly timeoutMs: number
  /** The initial epoch of all applications' producers, or -1 for no earlier producer. The highest is 32,766. */
  readonly epochBefore: number
  /** The longest pause between two transactions of an application. */
  readonly thinkMsMax: number
  /** The part of transactions that their application aborts. */
  readonly aborts: number
  /** The probability that a fault hits a partition's leader soon after a write. */
  readonly fragility: number
  /** The faults to choose from. Repeating one makes it more likely. Empty for no faults. */
  readonly disturbances: readonly Disturbance[]
  readonly calmMsMax: number
  readonly chaosMs: number
  /** The number of power cuts, each of which hits all brokers and loses what is not fsynced. */
  readonly powerCuts: number
}

const ANYTHING: readonly Disturbance[] = [
  'crash',
  'crash',
  'pause',
  'move',
  'move',
  'move',
  'stall',
  'divide',
  'crash-client',
  'crash-client',
  'pause-client',
  'change-level',
]
const MOVES: readonly Disturbance[] = ['move', 'move', 'stall', 'pause-client']
const CLIENTS: readonly Disturbance[] = ['crash-client', 'pause-client', 'pause-client', 'move']

/** Power cuts depend on `seed` and not on `random`, so that the histories of known seeds stay the same. */
export function climateOf(random: Random, seed: number): Climate {
  return {
    applicationCount: random.oneOf([1, 2, 3]),
    partitionCount: random.oneOf([1, 2, 3]),
    level: random.oneOf([0, 1, 2, 2, 2, 2]),
    oldClients: random.oneOf([0, 0, 0.5, 1]),
    carelessness: random.oneOf([0, 0.5]),
    loss: random.oneOf([0, 0.01, 0.05]),
    delayMsMax: random.oneOf([2, 10, 50]),
    lateness: random.oneOf([0, 0.02, 0.1]),
    lateMsMax: random.oneOf([200, 1500]),
    diskMsMax: random.oneOf([1, 20, 200]),
    replicationMsMax: random.oneOf([1, 10, 50]),
    metadataMsMax: random.oneOf([1, 20, 300]),
    timeoutMs: random.oneOf([700, 1500, 4000]),
    epochBefore: random.oneOf([-1, -1, -1, 32_760]),
    thinkMsMax: random.oneOf([10, 300]),
    aborts: random.oneOf([0.1, 0.3]),
    fragility: random.oneOf([0, 0, 0.02, 0.1]),
    disturbances: random.oneOf([ANYTHING, ANYTHING, ANYTHING, MOVES, CLIENTS]),
    calmMsMax: random.oneOf([100, 300, 1000]),
    chaosMs: 3000,
    powerCuts: seed % 4 === 0 ? 2 : 0,
  }
}

/** Transactions follow each other closely, and requests that have timed out still arrive. */
export const HASTY: Partial<Climate> = {
  level: 2,
  oldClients: 0,
  epochBefore: -1,
  partitionCount: 1,
  aborts: 0.3,
  thinkMsMax: 10,
  timeoutMs: 5000,
  loss: 0.1,
  lateness: 0,
  lateMsMax: 300,
  delayMsMax: 2,
  diskMsMax: 1,
  replicationMsMax: 1,
  fragility: 0,
  disturbances: ['move'],
  calmMsMax: 1000,
}
/** Leaders change between any two writes, and their records are long on the way. */
export const FRAGILE: Partial<Climate> = {
  epochBefore: -1,
  diskMsMax: 1,
  delayMsMax: 2,
  loss: 0,
  thinkMsMax: 10,
  replicationMsMax: 50,
  metadataMsMax: 1,
  fragility: 0.3,
  calmMsMax: 300,
  disturbances: ['move', 'stall'],
}
/** All brokers lose their power now and then. No request is lost, since a late one can fence its sender. */
export const DARK: Partial<Climate> = {
  ...HASTY,
  loss: 0,
  disturbances: [],
  powerCuts: 3,
  thinkMsMax: 300,
  diskMsMax: 20,
}
/** There are no faults, so no producer should be fenced. */
export const LAST_EPOCHS: Partial<Climate> = { ...HASTY, loss: 0, disturbances: [], epochBefore: 32_760 }
