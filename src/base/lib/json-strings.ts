// Finds the bytes of a JSON string that do not stand for themselves, four at a time. Pure. Hot.

export const QUOTE = 0x22
export const BACKSLASH = 0x5c

/**
 * Returns how many bytes of the little-endian word come before a control, a quote or a backslash. A subtraction borrows
 * from the top bit of such a byte, and of no earlier one.
 */
export function plainCountOf(word: number): number {
  const borrows = (word - 0x2020_2020) | ((word ^ 0x2222_2222) - 0x0101_0101) | ((word ^ 0x5c5c_5c5c) - 0x0101_0101)
  const marks = borrows & ~word & 0x8080_8080
  return marks === 0 ? 4 : (31 - Math.clz32(marks & -marks)) >> 3
}
