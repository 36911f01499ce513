// Works through many items, a few at a time. The `map` of p-limit would make a promise for every item at once, and go
// on after a failure.

/** Runs `action` on every item, `limit` at once. Rejects with the first failure; nothing new is begun after it. */
export async function forEachLimited<Item>(
  items: Iterable<Item>,
  limit: number,
  action: (item: Item) => Promise<unknown>,
): Promise<void> {
  const rest = items[Symbol.iterator]()
  let isFailed = false
  let isExhausted = false
  const runner = async (): Promise<void> => {
    for (let next = rest.next(); next.done !== true && !isFailed; next = rest.next()) {
      try {
        await action(next.value)
      } catch (error) {
        isFailed = true
        throw error
      }
    }
    isExhausted = true
  }
  const runners: Promise<void>[] = []
  while (runners.length < limit && !isExhausted) runners.push(runner())
  await Promise.all(runners)
}
