// Checks that a store's conditional writes can fence.
//
// A race shows a flaw only some of the time. So a store that was caught once stays refused, by a note in the store
// itself.
import { randomUUID } from 'node:crypto'
import { CLUSTER_FOLDER, type Store } from './store.ts'

const RIVALS = 8
const REFUSED = `${CLUSTER_FOLDER}refused`

export class StoreRefused extends Error {
  constructor(name: string) {
    super(
      `${name} does not honour If-Match and If-None-Match, so two leaders could overwrite each other: use another store. ` +
        `If this one has been mended, delete its object ${REFUSED}, and restart the brokers`,
    )
  }
}

export function probeKey(id: string): string {
  if (!/^[\da-f-]{36}$/.test(id)) throw new Error('that is not the id of a probe')
  return `${CLUSTER_FOLDER}probe-${id}`
}

/**
 * Rejects with a `StoreRefused` if the store ignores a condition, or lets several writers win. Any other error may
 * pass.
 */
export async function probeConditions(store: Store, name: string): Promise<void> {
  if ((await store.get(REFUSED)) !== null) throw new StoreRefused(name)
  const key = probeKey(randomUUID())
  const isSound = await fences(store, key, name).catch(async (error) => {
    await store.remove(key).catch(() => undefined)
    throw error
  })
  if (isSound) return store.remove(key)
  const refusal = new StoreRefused(name)
  await Promise.allSettled([store.put(REFUSED, Buffer.from(refusal.message)), store.remove(key)])
  throw refusal
}

async function fences(store: Store, key: string, name: string): Promise<boolean> {
  const put = (expected: string | null) => store.put(key, Buffer.from(randomUUID()), expected)
  // A rival that is throttled to the end has lost.
  const race = async (etag: string) => {
    const results = await Promise.allSettled(Array.from({ length: RIVALS }, () => put(etag)))
    const winners = results.filter((each) => each.status === 'fulfilled' && each.value !== null).length
    for (const each of results) if (winners === 0 && each.status === 'rejected') throw each.reason
    return winners
  }
  const first = await put(null)
  let winners = first === null ? 0 : await race(first)
  if (first !== null && winners === 0 && store.quotesEtags !== undefined) {
    store.quotesEtags = !store.quotesEtags
    winners = await race(first)
  }
  if (winners === 0) throw new Error(`${name} has refused a conditional write that should succeed`)
  return winners === 1 && (await put(first)) === null && (await put(null)) === null
}
