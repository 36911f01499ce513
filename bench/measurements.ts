// Lists the runs behind the figures of the manual. scripts/pages/performance.ts takes the figures from their results.

export interface Measurement {
  readonly name: string
  /** A program of this folder, and its arguments. */
  readonly command: readonly string[]
}

/** Three pairs give a median that one disturbed sample cannot move. */
function compare(...options: string[]): string[] {
  return ['compare.ts', '--pairs', '3', ...options]
}

function everyday(settings: string, variants: string): string[] {
  return compare('--rows', '23', '--settings', settings, '--variants', variants)
}

export const MEASUREMENTS: readonly Measurement[] = [
  { name: 'defaults', command: everyday('default', 'java,wide,large,single,light') },
  { name: 'fsync', command: everyday('fsync', 'java,wide') },
  { name: 'cache', command: everyday('cache', 'java,large') },
  { name: 'idle', command: compare('--rows', '17', '--settings', 'default') },
  { name: 'node-clients', command: ['node-clients.ts', '--keep'] },
  { name: 'replicated', command: compare('--rows', '24', '--settings', 'default', '--variants', 'java') },
  { name: 'bare', command: [...everyday('default', 'java,wide,large,single,light,steady'), '--peers', 'bare'] },
  { name: 'compaction', command: compare('--rows', '25', '--settings', 'default') },
  { name: 'transactions', command: compare('--rows', '26', '--settings', 'default') },
  { name: 'tables', command: ['tables.ts', '--keep'] },
  { name: 'shards', command: ['shards.ts', '--keep'] },
  { name: 'cores', command: ['cores.ts', '--keep'] },
  { name: 'spread', command: ['spread.ts', '--keep'] },
  { name: 'scale-idle', command: ['scale/idle.ts', '--keep'] },
  { name: 'scale-partitions', command: ['scale/partitions.ts', '--keep'] },
  { name: 'engine', command: ['embedded.mjs', '--stores', 'millrace,lmdb,better-sqlite3,pino', '--keep'] },
  { name: 'consumers', command: compare('--rows', '6', '--settings', 'default', '--variants', 'catch-up') },
  {
    name: 'kill',
    command: compare('--rows', '13', '--settings', 'default', '--variants', '128 KB batches', '--bytes', '2000000000'),
  },
]
