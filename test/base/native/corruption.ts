// Seeded corruption for the add-on's decoders. MILLRACE_SEED and MILLRACE_FUZZ_ROUNDS choose other input, or more.
export const SEED = Number(process.env.MILLRACE_SEED ?? 20261220)
export const ROUNDS = Number(process.env.MILLRACE_FUZZ_ROUNDS ?? 600)

/** Returns a copy that is truncated, extended, or has flipped bits. One in six is intact. */
export function corrupted(bytes: Uint8Array, random: (below: number) => number): Uint8Array {
  const result = Buffer.from(bytes)
  const way = random(6)
  if (way === 0) return result
  if (way === 1) return result.subarray(0, random(result.length))
  if (way === 2) return Buffer.concat([result, Buffer.alloc(1 + random(9), random(256))])
  const end = way === 3 ? Math.min(result.length, 24) : result.length
  for (let count = 1 + random(3); count > 0; count--) result[random(end)]! ^= 1 << random(8)
  return result
}
