// Marks damaged runs in the store itself, so that a finding outlives its node. Any reader may mark a run. The
// partition's leader reports it, and removes the mark when the run is intact again, or gone.

import type { Damaged } from '../format/documents.ts'
import { CLUSTER_FOLDER, type Store } from '../stores/store.ts'
import { nameIn } from './manifest-object.ts'

const FOLDER = `${CLUSTER_FOLDER}damaged/`

export class DamageMarks {
  readonly #store: Store
  /** The names of the marked runs, as far as this process knows. A run's name is unique, also across partitions. */
  #known = new Set<string>()

  constructor(store: Store) {
    this.#store = store
  }

  async list(): Promise<string[]> {
    this.#known = new Set(await this.#store.list(FOLDER))
    return [...this.#known]
  }

  has(name: string): boolean {
    return this.#known.has(name)
  }

  async add({ key, message }: Damaged): Promise<void> {
    if (!this.has(nameIn(key))) await this.#store.put(FOLDER + nameIn(key), Buffer.from(message))
    this.#known.add(nameIn(key))
  }

  async remove(name: string): Promise<void> {
    if (this.has(name)) await this.#store.remove(FOLDER + name)
    this.#known.delete(name)
  }
}
