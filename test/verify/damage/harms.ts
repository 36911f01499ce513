// Chooses a file of a partition, and damages it.
import { existsSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { flipBit, segmentsIn, storedBatchesIn, zeroSector } from '../../kit/damage.ts'
import type { Random } from '../../kit/random.ts'
import { INTERNAL_TOPICS, TOPICS } from './traffic.ts'

const BATCH_HEADER_BYTES = 61
const FILE_KINDS = ['.log', '.log', '.log', '.log', '.index', '.timeindex', '.checksums']
const HARMS = ['a flipped bit', 'a flipped bit in a header', 'a zeroed sector', 'truncated', 'removed'] as const

export interface Harm {
  readonly topic: string
  readonly description: string
}

export function harmOne(data: string, isRunning: boolean, random: Random): Harm {
  for (;;) {
    const topic = random.oneOf([...TOPICS, ...INTERNAL_TOPICS])
    try {
      const description = harm(topic, join(data, `${topic}-0`), isRunning, random)
      if (description !== null) return { topic, description }
    } catch (error) {
      // A running node may have replaced or evicted the file meanwhile.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
}

/** Returns null if there is no such file, or if a start would refuse that damage. */
function harm(topic: string, directory: string, isRunning: boolean, random: Random): string | null {
  if (!existsSync(directory)) return null
  if (!isRunning && random.chance(8)) {
    if (topic === 'os' || topic === 'tiered') return null
    rmSync(directory, { recursive: true })
    return `${topic}-0 removed`
  }

  const kind = random.oneOf(FILE_KINDS)
  const names = readdirSync(directory).filter((name) => name.endsWith(kind))
  if (names.length === 0) return null
  const name = random.oneOf(names)
  const path = join(directory, name)
  const { size } = statSync(path)
  const isNewest = segmentsIn(directory).slice(-2).includes(path)
  if (size === 0 || (topic === 'os' && !isRunning && isNewest)) return null

  const kindOfHarm = random.oneOf(HARMS)
  let position = random.below(size)
  if (kindOfHarm === 'a flipped bit in a header' && kind === '.log') {
    const batches = storedBatchesIn(directory).filter((batch) => batch.path === path)
    if (batches.length > 0) position = random.oneOf(batches).position + random.below(BATCH_HEADER_BYTES)
  }
  if (kindOfHarm === 'removed') rmSync(path)
  else if (kindOfHarm === 'truncated') truncateSync(path, position)
  else if (kindOfHarm === 'a zeroed sector') zeroSector(path, position)
  else flipBit(path, position, 1 << random.below(8))
  return `${topic}-0/${name} ${kindOfHarm}, at byte ${position} of ${size}`
}
