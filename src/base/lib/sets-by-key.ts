// Keeps an index from keys to sets of values. Invariant: no set is empty, so a key leaves with its last value.

export function addTo<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  sets.getOrInsertComputed(key, () => new Set()).add(value)
}

export function removeFrom<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const values = sets.get(key)
  if (values?.delete(value) && values.size === 0) sets.delete(key)
}
