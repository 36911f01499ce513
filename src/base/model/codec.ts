// Lists the compression codecs, by their numbers in a batch's attributes.

export const Codec = { None: 0, Gzip: 1, Snappy: 2, Lz4: 3, Zstd: 4 } as const

const NAMES = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']

/** Returns the codec for a value of `compression.type`, or null for `producer`. */
export function codecNamed(name: string): number | null {
  const codec = NAMES.indexOf(name)
  return codec < 0 ? null : codec
}
