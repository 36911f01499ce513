// The kind of world that a seed plays in: how many brokers there are, how their topics are configured, and what happens
// to them.
import type { Random } from '../../kit/random.ts'

export type Disturbance =
  /** The machine loses power: what is not fsynced may be lost. */
  | 'power-cut'
  /** Only the process dies. */
  | 'kill'
  /** The broker does a controlled shutdown, and restarts. */
  | 'restart'
  | 'pause'
  | 'divide'
  /** The controllers elect another one. What the last one had not committed is lost. */
  | 'new-controller'
  | 'reassign'
  | 'elect-preferred'
  | 'delete-records'

export interface TopicPlan {
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly inSyncMin: number
  readonly isDurable: boolean
  readonly isUncleanAllowed: boolean
}

export interface Climate {
  readonly brokerCount: number
  readonly topics: readonly TopicPlan[]
  /** Eligible leader replicas are kept (KIP-966). */
  readonly hasElr: boolean
  /** The share of messages that are lost, each with its connection. */
  readonly loss: number
  readonly delayMsMax: number
  /** The share of messages that are very late. */
  readonly lateness: number
  readonly diskMsMax: number
  /** How long a broker may be behind the metadata. */
  readonly metadataMsMax: number
  /** The most batches in one fetch response. */
  readonly batchesAtOnce: number
  /**
   * How likely a broker dies soon after it has come to lead a partition, or after the ISR of one that it leads has
   * changed.
   */
  readonly fragility: number
  /** The disturbances, each weighted by how often it is listed. */
  readonly disturbances: readonly Disturbance[]
  /** The longest time between two disturbances. */
  readonly calmMsMax: number
  readonly chaosMs: number
  /** Clients begin this late. Until then the partitions have no records, and their replicas no logs. */
  readonly silentMs: number
  readonly producerCount: number
  /** The longest time between two batches of a producer. */
  readonly produceMsMax: number
}

const ANYTHING: readonly Disturbance[] = [
  'power-cut',
  'power-cut',
  'kill',
  'kill',
  'restart',
  'restart',
  'pause',
  'divide',
  'divide',
  'new-controller',
  'reassign',
  'elect-preferred',
  'delete-records',
]
const CRASHES: readonly Disturbance[] = ['power-cut', 'power-cut', 'kill', 'restart']
const NETWORK: readonly Disturbance[] = ['divide', 'divide', 'pause', 'new-controller', 'elect-preferred']

/** With fewer batches in a response, a slow follower falls behind two producers, and rightly leaves the ISR. */
export const UNDISTURBED: Partial<Climate> = { disturbances: [], loss: 0, lateness: 0, fragility: 0, batchesAtOnce: 10 }

export function climateOf(random: Random): Climate {
  const brokerCount = random.oneOf([1, 2, 3, 3, 3, 4, 5])
  const topicOf = (): TopicPlan => {
    const replicationFactor = Math.min(brokerCount, random.oneOf([1, 2, 3, 3, 3]))
    return {
      partitionCount: random.oneOf([1, 1, 1, 2]),
      replicationFactor,
      inSyncMin: random.oneOf([1, Math.min(2, replicationFactor), Math.min(2, replicationFactor)]),
      isDurable: !random.chance(3),
      isUncleanAllowed: random.chance(8),
    }
  }
  return {
    brokerCount,
    topics: random.chance(5) ? [topicOf(), topicOf()] : [topicOf()],
    hasElr: random.chance(2),
    loss: random.oneOf([0, 0, 0.01, 0.05]),
    delayMsMax: random.oneOf([2, 10, 50]),
    lateness: 0.02,
    diskMsMax: random.oneOf([1, 10, 50]),
    metadataMsMax: random.oneOf([1, 20, 300]),
    batchesAtOnce: random.oneOf([1, 3, 10]),
    fragility: random.oneOf([0, 0, 0.3]),
    disturbances: random.oneOf([ANYTHING, ANYTHING, ANYTHING, CRASHES, NETWORK]),
    calmMsMax: random.oneOf([500, 1200]),
    chaosMs: 4000,
    producerCount: random.oneOf([1, 2]),
    produceMsMax: random.oneOf([60, 200]),
    silentMs: random.oneOf([0, 0, 0, 0, 2500]),
  }
}
