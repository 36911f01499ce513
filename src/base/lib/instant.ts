/** Parses ISO 8601 with an offset. Returns null for 30 February too, which `Date` takes for a day in March. */
export function instantOf(text: string): Temporal.Instant | null {
  try {
    return Temporal.Instant.from(text)
  } catch {
    return null
  }
}
