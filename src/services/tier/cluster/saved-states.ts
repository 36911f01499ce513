// Keeps the states of clusters in the store, each as one gzipped document.
//
// Invariant: a broker writes only under the name of its own disk, so a cluster on new disks never replaces the state
// that it is to get.
import { promisify } from 'node:util'
import { gunzip, gzip } from 'node:zlib'
import { Cluster } from '../../../client/admin/cluster.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import { NodeLink, type NodeRoute } from '../../../client/routing/node-link.ts'
import { readState } from '../../backup/read-state.ts'
import type { ClusterState } from '../../backup/state.ts'
import { Damaged, damageOf, decodeDocument, encodeDocument } from '../format/documents.ts'
import { CLUSTER_FOLDER, type Store } from '../stores/store.ts'

const FOLDER = `${CLUSTER_FOLDER}states/`
/** A string cannot be much longer. */
export const STATE_BYTES_MAX = 500 << 20

export interface NamedState extends ClusterState {
  readonly name: string
}

export class SavedStates {
  readonly #store: Store
  /** The state that this process has saved last. */
  #last: ClusterState | undefined
  /** Its connections end with the thread. */
  #link: NodeLink | undefined

  constructor(store: Store) {
    this.#store = store
  }

  async save(name: string, route: NodeRoute): Promise<void> {
    this.#link = this.#link?.renewed(route) ?? new NodeLink(route, { clientId: 'millrace-state' })
    const state = await readState(await Cluster.through(this.#link, NO_TIMEOUT), this.#last?.schemas)
    const last = this.#last ?? (await this.#read(name).catch((error) => damageOf(error) && null))
    // Schemas go back when their topic is deleted, or the disk comes from a backup. Records in the store may still need
    // them.
    if (
      last?.schemas &&
      (last.schemas.topicId !== state.schemas?.topicId || last.schemas.endOffset > state.schemas.endOffset)
    )
      await this.#write(`${name}-until-${last.savedAtMs}`, last)
    await this.#write(name, state)
    this.#last = state
  }

  /** The newest comes first. */
  async list(): Promise<{ states: NamedState[]; damages: string[] }> {
    const states = [] as NamedState[]
    const damages = [] as string[]
    // A directory's unfinished files have a dot.
    for (const name of (await this.#store.list(FOLDER)).filter((each) => !each.includes('.')))
      await this.#read(name).then(
        (state) => state && states.push({ ...state, name }),
        (error) => damages.push(damageOf(error).message),
      )
    return { states: states.sort((a, b) => b.savedAtMs - a.savedAtMs), damages }
  }

  async #read(name: string): Promise<ClusterState | null> {
    const key = FOLDER + name
    const found = await this.#store.get(FOLDER + name)
    if (found === null) return null
    const bytes = await promisify(gunzip)(found.bytes, { maxOutputLength: STATE_BYTES_MAX }).catch(() =>
      Promise.reject(new Damaged(key, 'is corrupt')),
    )
    return decodeDocument(bytes, key)
  }

  async #write(name: string, state: ClusterState): Promise<void> {
    await this.#store.put(FOLDER + name, await promisify(gzip)(encodeState(state)))
  }
}

export function encodeState(state: ClusterState): Buffer {
  const bytes = encodeDocument(state)
  if (bytes.length > STATE_BYTES_MAX) throw new Error(`the state has more than ${STATE_BYTES_MAX} bytes`)
  return bytes
}

/**
 * Returns the newest state of each cluster, from a list that begins with the newest. States are of one cluster if they
 * share a topic id.
 */
export function newestOfEach(states: readonly NamedState[]): NamedState[] {
  const seen = new Set<string>()
  return states.filter(({ topicIds }) => {
    const isNewest = !topicIds.some((id) => seen.has(id))
    for (const id of topicIds) seen.add(id)
    return isNewest
  })
}
