// The kind of world that a seed plays in: what its brokers and clients are like, and what happens to them.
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
  /** It goes on later, when another process may have taken its place. */
  | 'pause-client'
  /** The level of the feature transaction.version. */
  | 'change-level'

export interface Climate {
  readonly applicationCount: number
  /** Of the topic that applications write to. */
  readonly partitionCount: number
  /** Of the feature transaction.version in the beginning: 2 has clients speak version 2. */
  readonly level: number
  /** The part of clients that know version 1 only. */
  readonly oldClients: number
  /** How often one of these goes on after a batch that was not acknowledged, and asks for no new epoch. */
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
  /** The last one that the producers of all applications have had. They end at 32,766; -1: there were none. */
  readonly epochBefore: number
  /** Between two transactions of an application. */
  readonly thinkMsMax: number
  /** The part of transactions that their application aborts. */
  readonly aborts: number
  /** How likely something happens to a partition's leader soon after it has written there. */
  readonly fragility: number
  /** Each is as likely as it is often here. None: all is in order. */
  readonly disturbances: readonly Disturbance[]
  readonly calmMsMax: number
  readonly chaosMs: number
  /** How often all brokers lose their power at once, and with it what applications have written and nobody has synced. */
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

/** `seed`: power cuts do not depend on `random`, so that older histories stay as they are. */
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
