// The seeds that the simulations' tests play. They are the same in every run, unless the environment asks for others,
// as `npm run test:long` does.

export const FIRST_SEED = Number(process.env.FIRST_SEED ?? 1)
/** Multiplies the number of seeds. */
const TIMES = Number(process.env.HISTORIES_TIMES ?? 1)

/** `usualCount` is the number of seeds that the gate plays. */
export function seedsOf(usualCount: number): number[] {
  return Array.from({ length: Math.ceil(usualCount * TIMES) }, (_, i) => FIRST_SEED + i)
}
