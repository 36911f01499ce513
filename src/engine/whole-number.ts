// Validates a numeric option from a program before it is used.

/** Throws a RangeError that names the option. */
export function checkWholeNumber(name: string, value: number, least: number, most: number): void {
  if (Number.isInteger(value) && value >= least && value <= most) return
  throw new RangeError(`${name} is ${value}: a whole number from ${least} to ${most} is wanted`)
}
