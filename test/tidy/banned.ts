// Finds banned calls: the clock and randomness outside Env, BigInt on hot paths, and timers where time is passed in.
import { folderOf, isPure } from './imports.ts'
import { isGenerated, type Source } from './source-files.ts'

const HOT_FOLDERS = new Set([
  'ring',
  'wire',
  'journal',
  'log',
  'cleaner',
  'memory',
  'replication',
  'shard-storage',
  'upkeep',
  'shard',
  'net',
  'native',
])

const BUILT_IN_CLASSES = Object.getOwnPropertyNames(globalThis).filter((name) => /^[A-Z]/.test(name))

interface Ban {
  readonly names: ReadonlySet<string>
  readonly where: (path: string) => boolean
  readonly instead: string
}

const BANS: readonly Ban[] = [
  {
    names: new Set([
      'Date.now',
      'new Date()',
      'Math.random',
      'performance.now',
      'process.hrtime',
      'process.hrtime.bigint',
    ]),
    where: (path) => path !== 'src/base/lib/real-env.ts' && !['cli', 'console', 'observe'].includes(folderOf(path)),
    instead: 'time and chance come from Env or as arguments',
  },
  {
    names: new Set(['BigInt', 'BigInt64Array', 'BigUint64Array']),
    where: (path) => HOT_FOLDERS.has(folderOf(path)),
    instead: 'int64 values are numbers in hot folders',
  },
  {
    names: new Set(['setTimeout', 'setInterval', 'setImmediate']),
    // A cleaner thread has no ticks, so it may sleep.
    where: (path) =>
      isPure(path) ||
      (HOT_FOLDERS.has(folderOf(path)) && !/^src\/(?:base\/native\/|storage\/cleaner\/cleaner-thread)/.test(path)),
    instead: "deadlines belong to the thread's duty cycle",
  },
  {
    names: new Set(BUILT_IN_CLASSES.map((name) => `instanceof ${name}`)),
    where: () => true,
    instead: 'test runners give us a realm of our own, where the errors and buffers of Node have other classes',
  },
  { names: new Set(['console']), where: () => true, instead: 'there is a log' },
]

export function bannedUses(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, uses }) => {
    const bans = BANS.filter(({ where }) => where(path) && !isGenerated(path))
    return uses.flatMap(({ name, line }) =>
      bans.filter(({ names }) => names.has(name)).map(({ instead }) => `${path}:${line} uses ${name}: ${instead}`),
    )
  })
}
