// Compares plain data. Pure.

/** Only the properties of `one` are compared. */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  if (ArrayBuffer.isView(one) || Array.isArray(one)) {
    const items = other as unknown[]
    return (
      (one as unknown[]).length === items.length && (one as unknown[]).every((item, i) => isSameValue(item, items[i]))
    )
  }
  return Object.entries(one).every(([key, value]) => isSameValue(value, (other as Record<string, unknown>)[key]))
}
