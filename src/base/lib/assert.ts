/** The values that the message shows beside the invariant. */
export type InvariantValues = Readonly<Record<string, number | boolean | string>>

/** Checks an invariant. It is always on, and never caught on purpose. Expected errors are values, not assertions. */
export function assert(condition: boolean, invariant: string, values?: InvariantValues): asserts condition {
  if (!condition) broken(invariant, values)
}

/** Hot paths test the condition themselves and call this, so that `values` is allocated only on a failure. */
export function broken(invariant: string, values: InvariantValues = {}): never {
  const told = Object.entries(values).map(([name, value]) => `${name} ${value}`)
  throw new AssertionError(told.length === 0 ? invariant : `${invariant}: ${told.join(', ')}`)
}

export class AssertionError extends Error {
  override name = 'AssertionError'
}
