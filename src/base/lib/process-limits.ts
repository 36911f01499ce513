// Reads the soft limits of this process.
import { readFileSync } from 'node:fs'

type LimitName = 'open files' | 'address space' | 'data size'

/** Node has raised the soft limit to the hard one before this runs. */
export function descriptorLimit(): number {
  return processLimit('open files')
}

/** Returns Infinity if the system does not say. */
export function processLimit(name: LimitName): number {
  try {
    return parseLimit(readFileSync('/proc/self/limits', 'utf8'), name)
  } catch {
    return Number.POSITIVE_INFINITY
  }
}

export function parseLimit(limits: string, name: LimitName): number {
  const soft = new RegExp(`^Max ${name}\\s+(\\S+)`, 'm').exec(limits)?.[1]
  return soft === undefined || soft === 'unlimited' ? Number.POSITIVE_INFINITY : Number(soft)
}
