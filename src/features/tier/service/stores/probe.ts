// Tests that a store really enforces conditional writes. They are all that keeps an old leader from overwriting the
// manifest of its successor, and some stores that speak S3's protocol ignore the condition, or let several racing
// writers win. The test writes a throwaway object, called a probe.
//
// The tier thread runs the test before its first change to a manifest, and the `millrace tier` commands run it before
// they write. This module keeps no state.
//
// A race shows a flaw only some of the time, so a faulty store might pass the next test by luck. A store that has
// failed once therefore stays refused: the refusal is written into the store itself, where every node finds it.
import { randomUUID } from 'node:crypto'
import { CLUSTER_FOLDER, type Store } from './store.ts'

/** More writers expose a race more often, but each costs a request. The number was chosen, not measured. */
const RACING_WRITERS = 8
const REFUSAL_KEY = `${CLUSTER_FOLDER}refused`

/** The store does not enforce conditional writes. Trying again does not help, so an operator has to act. */
export class StoreRefused extends Error {
  constructor(storeName: string) {
    super(
      `${storeName} does not honour If-Match and If-None-Match, so two leaders could overwrite each other: use another store. ` +
        `If this one has been mended, delete its object ${REFUSAL_KEY}, and restart the brokers`,
    )
  }
}

/**
 * Returns the key of the probe with this UUID. A restore also writes a probe, and asks each broker whether it sees it.
 * That id arrives in a request, so it is checked before it becomes part of a key.
 */
export function probeKey(id: string): string {
  if (!/^[\da-f-]{36}$/.test(id)) throw new Error('that is not the id of a probe')
  return `${CLUSTER_FOLDER}probe-${id}`
}

/**
 * Rejects with a `StoreRefused` if the store fails the test, or has failed it before. Any other error leaves the
 * question open, and the caller may try again. `storeName` is used only in messages.
 */
export async function probeConditions(store: Store, storeName: string): Promise<void> {
  const earlierRefusal = await store.get(REFUSAL_KEY)
  if (earlierRefusal !== null) throw new StoreRefused(storeName)

  const key = probeKey(randomUUID())
  const isSound = await enforcesConditions(store, key, storeName).catch(async (error) => {
    await store.remove(key).catch(() => undefined)
    throw error
  })
  if (isSound) return store.remove(key)

  const refusal = new StoreRefused(storeName)
  await Promise.allSettled([store.put(REFUSAL_KEY, Buffer.from(refusal.message)), store.remove(key)])
  throw refusal
}

/** Creates the probe, lets several writers race to replace it, and then tries two writes that must both be refused. */
async function enforcesConditions(store: Store, key: string, storeName: string): Promise<boolean> {
  const unexpectedRefusal = () => new Error(`${storeName} has refused a conditional write that should succeed`)

  const firstEtag = await putRandomContent(store, key, null)
  if (firstEtag === null) throw unexpectedRefusal()

  let winners = await countRaceWinners(store, key, firstEtag)
  if (winners === 0 && store.quotesEtags !== undefined) {
    // The store may accept an etag only in the other spelling. The changed flag stays for all later writes.
    store.quotesEtags = !store.quotesEtags
    winners = await countRaceWinners(store, key, firstEtag)
  }
  if (winners === 0) throw unexpectedRefusal()
  if (winners > 1) return false

  const refusesStaleEtag = (await putRandomContent(store, key, firstEtag)) === null
  if (!refusesStaleEtag) return false

  const refusesSecondCreation = (await putRandomContent(store, key, null)) === null
  return refusesSecondCreation
}

/**
 * Sends several writes with the same condition at once, and resolves to the number that succeeded. A store may throttle
 * the losers until their retries run out, so a write's error is thrown only if no write has won.
 */
async function countRaceWinners(store: Store, key: string, etag: string): Promise<number> {
  const writes = Array.from({ length: RACING_WRITERS }, () => putRandomContent(store, key, etag))
  const results = await Promise.allSettled(writes)

  const winners = results.filter((result) => result.status === 'fulfilled' && result.value !== null).length
  const failure = results.find((result) => result.status === 'rejected')
  if (winners === 0 && failure !== undefined) throw failure.reason
  return winners
}

/** Each write has a different content, because a store may derive the etag from the content. */
function putRandomContent(store: Store, key: string, expectedEtag: string | null): Promise<string | null> {
  return store.put(key, Buffer.from(randomUUID()), expectedEtag)
}
