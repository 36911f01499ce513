// Writes and reads the heartbeats that brokers keep in the store. They have nothing to do with Kafka's heartbeats to
// the controller. Each broker with tiered topics rewrites one small object at an interval, so that a command with
// nothing but the store can tell a running cluster from a lost one. A restore must not take a folder from a running
// cluster.
//
// features/tier/control/store-duties.ts schedules the writes, and the tier thread makes them. The `millrace tier`
// commands read them. This module keeps no state.
import { setTimeout as sleep } from 'node:timers/promises'
import { realClock } from '../../../../base/lib/real-env.ts'
import { Damaged, decodeDocument, encodeDocument } from '../format/documents.ts'
import { CLUSTER_FOLDER, type Store } from '../stores/store.ts'

const HEARTBEATS_FOLDER = `${CLUSTER_FOLDER}heartbeats/`

// The three times below were chosen, not measured.

/**
 * A heartbeat that looks older than this counts as stopped without a wait. The clocks of two hosts are assumed to
 * differ by less. A larger value would tolerate worse clocks, but would make more restores wait.
 */
const RECENT_MS = 15 * 60_000
/** This allows for the time that a heartbeat's write takes. */
const WRITE_MARGIN_MS = 3000
/** A shorter interval would find a running broker sooner, at the price of more requests. */
const POLL_INTERVAL_MS = 500

/** The property names are part of the stored format. */
export interface Heartbeat {
  /** It names the broker and its disk, because a cluster on new disks may be given the old node and cluster ids. */
  readonly name: string
  /** The time of the write, by the broker's wall clock. */
  readonly atMs: number
  /** The time after which the broker means to write the next one. */
  readonly intervalMs: number
  /** The ids of the cluster's tiered topics. */
  readonly topicIds: readonly string[]
}

export async function writeHeartbeat(store: Store, heartbeat: Heartbeat): Promise<void> {
  await store.put(HEARTBEATS_FOLDER + heartbeat.name, encodeDocument(heartbeat))
}

/** Resolves to all heartbeats in the store. It leaves out a corrupt one, since a running broker would replace that. */
export async function readHeartbeats(store: Store): Promise<Heartbeat[]> {
  const heartbeats: Heartbeat[] = []
  for (const name of await store.list(HEARTBEATS_FOLDER)) {
    // A name with a dot is a temporary file of a directory store.
    if (name.includes('.')) continue

    const key = HEARTBEATS_FOLDER + name
    const stored = await store.get(key)
    if (stored === null) continue

    try {
      heartbeats.push(decodeDocument(stored.bytes, key))
    } catch (error) {
      if (!(error instanceof Damaged)) throw error
    }
  }
  return heartbeats
}

/** Returns the time within which a running broker writes its next heartbeat, even if it misses one. */
export function silenceMsOf({ intervalMs }: Heartbeat): number {
  return 2 * intervalMs + WRITE_MARGIN_MS
}

/**
 * Finds out whether one of the brokers that wrote `heartbeats` is still running. Resolves to its new heartbeat, or to
 * null if all stay silent. If there is something to wait for, `onWait` first gets the longest time that this may take.
 *
 * A heartbeat's age alone cannot tell, because its time comes from another host's clock. So this watches whether a
 * recent heartbeat changes, which needs no clocks that agree closely.
 */
export async function findBeating(
  store: Store,
  heartbeats: readonly Heartbeat[],
  onWait: (ms: number) => void,
): Promise<Heartbeat | null> {
  const watched = heartbeats.filter(({ atMs }) => realClock.wallMs() - atMs < RECENT_MS)
  if (watched.length === 0) return null

  const waitMs = Math.max(...watched.map(silenceMsOf))
  onWait(waitMs)

  const isRenewed = (current: Heartbeat) =>
    watched.some((earlier) => earlier.name === current.name && earlier.atMs !== current.atMs)
  const deadlineMs = realClock.nowMs() + waitMs
  while (realClock.nowMs() < deadlineMs) {
    await sleep(POLL_INTERVAL_MS)
    const currentHeartbeats = await readHeartbeats(store)
    const renewed = currentHeartbeats.find(isRenewed)
    if (renewed !== undefined) return renewed
  }
  return null
}
