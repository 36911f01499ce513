/** Sets the entry as the newest one, and removes the oldest if the map would have more than `sizeMax`. */
export function setNewest<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, sizeMax: number): void {
  map.delete(key)
  if (map.size >= sizeMax) map.delete(map.keys().next().value!)
  map.set(key, value)
}
