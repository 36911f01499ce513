// Says where the programs of a broker's threads are. This file lies one folder below `src`, as every bundle that it becomes a
// part of lies one folder below `dist`, so the same relative paths hold for both.

const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js'

export const shardWorker = new URL(`../broker/shard-worker.${extension}`, import.meta.url)
export const consoleWorker = new URL(`../console/console-worker.${extension}`, import.meta.url)
