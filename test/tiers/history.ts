// When each test file and each part last passed on this machine, and how long it took. It lies in the cache, so that a
// new clone goes on with the long tests where another one has stopped.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CACHE } from '../kit/cache.ts'

const PATH = join(CACHE, 'test-history.json')

export interface Pass {
  readonly endedMs: number
  readonly ms: number
}

/** The keys are the names of results. */
export type History = Record<string, Pass>

export function readHistory(): History {
  return existsSync(PATH) ? JSON.parse(readFileSync(PATH, 'utf8')) : {}
}

/** A failure erases the last pass, which makes that part the stalest. */
export function remember(results: readonly { name: string; ms: number; failures: readonly string[] }[]): void {
  const history = readHistory()
  for (const { name, ms, failures } of results) {
    if (failures.length === 0) history[name] = { endedMs: Date.now(), ms }
    else delete history[name]
  }
  mkdirSync(CACHE, { recursive: true })
  writeFileSync(`${PATH}.${process.pid}`, JSON.stringify(history))
  renameSync(`${PATH}.${process.pid}`, PATH)
}
