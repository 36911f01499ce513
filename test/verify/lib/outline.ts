// Makes the responses of two brokers comparable.

/** Leaves out messages and times, gives topics their names, and sorts every list. */
export function outline(value: object, { names }: { readonly names: ReadonlyMap<string, string> }): string {
  const plain = (part: unknown): unknown => {
    if (Array.isArray(part)) return part.map(plain).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
    if (typeof part === 'string') return names.get(part) ?? part
    if (typeof part !== 'object' || part === null) return part
    const entries = Object.entries(part).filter(
      ([key, each]) => each !== null && !/errorMessage|heartbeatIntervalMs|throttle/.test(key),
    )
    return Object.fromEntries(entries.map(([key, each]) => [key, plain(each)]))
  }
  return JSON.stringify(plain(value))
}
