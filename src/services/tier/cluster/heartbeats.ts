// Each broker with tiered topics keeps a heartbeat in the store, so that a restore can tell a cluster that runs from
// one that is lost.
import { setTimeout as sleep } from 'node:timers/promises'
import { realClock } from '../../../base/lib/real-env.ts'
import { damageOf, decodeDocument, encodeDocument } from '../format/documents.ts'
import { CLUSTER_FOLDER, type Store } from '../stores/store.ts'

const FOLDER = `${CLUSTER_FOLDER}heartbeats/`
/** The clocks of two hosts are taken to differ by less. A younger heartbeat has to be watched. */
const RECENT_MS = 15 * 60_000
const MARGIN_MS = 3000
const WATCH_MS = 500

export interface Heartbeat {
  /** It names the broker and its disk, since new disks may get the old ids of node and cluster. */
  readonly name: string
  readonly atMs: number
  readonly intervalMs: number
  /** The ids of the cluster's tiered topics. */
  readonly topicIds: readonly string[]
}

export async function writeHeartbeat(store: Store, heartbeat: Heartbeat): Promise<void> {
  await store.put(FOLDER + heartbeat.name, encodeDocument(heartbeat))
}

/** A corrupt one is left out: a broker that runs would have replaced it. */
export async function readHeartbeats(store: Store): Promise<Heartbeat[]> {
  const all: Heartbeat[] = []
  for (const name of await store.list(FOLDER)) {
    const found = name.includes('.') ? null : await store.get(FOLDER + name)
    try {
      if (found !== null) all.push(decodeDocument(found.bytes, FOLDER + name))
    } catch (error) {
      damageOf(error)
    }
  }
  return all
}

/** A broker that runs is silent for less than this. */
export function silenceMsOf({ intervalMs }: Heartbeat): number {
  return 2 * intervalMs + MARGIN_MS
}

/** Resolves to one of the heartbeats that goes on, or to null. `onWait` gets the time that this may take. */
export async function findBeating(
  store: Store,
  heartbeats: readonly Heartbeat[],
  onWait: (ms: number) => void,
): Promise<Heartbeat | null> {
  const recent = heartbeats.filter(({ atMs }) => realClock.wallMs() - atMs < RECENT_MS)
  if (recent.length === 0) return null
  const waitMs = Math.max(...recent.map(silenceMsOf))
  onWait(waitMs)
  for (const deadlineMs = realClock.nowMs() + waitMs; realClock.nowMs() < deadlineMs; ) {
    await sleep(WATCH_MS)
    const beating = (await readHeartbeats(store)).find((now) =>
      recent.some(({ name, atMs }) => name === now.name && atMs !== now.atMs),
    )
    if (beating !== undefined) return beating
  }
  return null
}
