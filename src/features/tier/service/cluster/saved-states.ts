// Saves a cluster's state in the store, and reads saved states back. The state is what a cluster has besides its
// records, such as topics, committed offsets, users and schemas (see features/tier/service/backup/state.ts). With it, a
// cluster can be restored from the store alone. Each state is one gzipped document.
//
// The tier thread calls `save` when features/tier/control/store-duties.ts asks for it. The `millrace tier` commands
// call `list`, on an instance of their own.
//
// Invariant: a broker saves only under a name that includes the id of its own disk. So an empty cluster on new disks
// never overwrites the state that is about to be restored into it.
import { promisify } from 'node:util'
import { gunzip, gzip } from 'node:zlib'
import { Cluster } from '../../../../client/admin/cluster.ts'
import { NO_TIMEOUT } from '../../../../client/routing/brokers.ts'
import { NodeLink, type NodeRoute } from '../../../../client/routing/node-link.ts'
import { readState } from '../backup/read-state.ts'
import type { ClusterState } from '../backup/state.ts'
import { Damaged, damageOf, decodeDocument, encodeDocument } from '../format/documents.ts'
import { CLUSTER_FOLDER, type Store } from '../stores/store.ts'

const STATES_FOLDER = `${CLUSTER_FOLDER}states/`

/** A state is parsed as one string, and V8's strings end just below 512 Mi characters. */
export const STATE_BYTES_MAX = 500 << 20

export interface NamedState extends ClusterState {
  /** The name of its object in the store. */
  readonly name: string
}

export class SavedStates {
  readonly #store: Store
  /** The state that this instance has saved last. */
  #lastSaved: ClusterState | undefined
  /** The connections to the cluster stay open between saves, and end with the thread. */
  #link: NodeLink | undefined

  constructor(store: Store) {
    this.#store = store
  }

  /** Reads the state as an ordinary client, which reaches the cluster by `route`, and saves it under `name`. */
  async save(name: string, route: NodeRoute): Promise<void> {
    this.#link = this.#link?.renewed(route) ?? new NodeLink(route, { clientId: 'millrace-state' })
    const cluster = await Cluster.through(this.#link, NO_TIMEOUT)
    const state = await readState(cluster, this.#lastSaved?.schemas)

    // Records in the store may still need schemas that the cluster has lost. So the last state with those schemas is
    // set aside under another name before it is overwritten.
    const previous = this.#lastSaved ?? (await this.#readUnlessDamaged(name))
    if (previous !== null && hasLostSchemas(previous, state)) {
      await this.#write(`${name}-until-${previous.savedAtMs}`, previous)
    }

    await this.#write(name, state)
    this.#lastSaved = state
  }

  /** Resolves to the intact states, with the newest first, and to a message for each corrupt one. */
  async list(): Promise<{ states: NamedState[]; damages: string[] }> {
    const states: NamedState[] = []
    const damages: string[] = []
    for (const name of await this.#store.list(STATES_FOLDER)) {
      // A name with a dot is a temporary file of a directory store.
      if (name.includes('.')) continue

      const state = await this.#read(name).catch(damageOf)
      if (state instanceof Damaged) damages.push(state.message)
      else if (state !== null) states.push({ ...state, name })
    }

    states.sort((left, right) => right.savedAtMs - left.savedAtMs)
    return { states, damages }
  }

  async #readUnlessDamaged(name: string): Promise<ClusterState | null> {
    const state = await this.#read(name).catch(damageOf)
    return state instanceof Damaged ? null : state
  }

  async #read(name: string): Promise<ClusterState | null> {
    const key = STATES_FOLDER + name
    const stored = await this.#store.get(key)
    if (stored === null) return null

    const document = await promisify(gunzip)(stored.bytes, { maxOutputLength: STATE_BYTES_MAX }).catch(() => {
      throw new Damaged(key, 'is corrupt')
    })
    return decodeDocument(document, key)
  }

  async #write(name: string, state: ClusterState): Promise<void> {
    const compressed = await promisify(gzip)(encodeState(state))
    await this.#store.put(STATES_FOLDER + name, compressed)
  }
}

/** A cluster loses schemas if their topic is deleted or created anew, or if its disk comes from an older backup. */
function hasLostSchemas(previous: ClusterState, current: ClusterState): boolean {
  if (!previous.schemas) return false
  if (previous.schemas.topicId !== current.schemas?.topicId) return true
  return previous.schemas.endOffset > current.schemas.endOffset
}

/** Returns the state as an uncompressed document. Throws if it is so large that it could not be read back. */
export function encodeState(state: ClusterState): Buffer {
  const document = encodeDocument(state)
  if (document.length > STATE_BYTES_MAX) throw new Error(`the state has more than ${STATE_BYTES_MAX} bytes`)
  return document
}

/**
 * Returns the newest state of each cluster. `states` must begin with the newest. Two states count as those of one
 * cluster if they share a topic id. The cluster id cannot tell, because a new cluster may be given the old one.
 */
export function newestOfEachCluster(states: readonly NamedState[]): NamedState[] {
  const newest: NamedState[] = []
  const seenTopicIds = new Set<string>()
  for (const state of states) {
    const hasNewerState = state.topicIds.some((topicId) => seenTopicIds.has(topicId))
    if (!hasNewerState) newest.push(state)
    for (const topicId of state.topicIds) seenTopicIds.add(topicId)
  }
  return newest
}
