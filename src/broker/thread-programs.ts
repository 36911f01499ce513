// The entry files of a broker's threads. This file lies one folder below `src`, and every bundle that includes it lies one
// folder below `dist`, so the same relative paths work in both.

const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js'

export const shardWorker = new URL(`../broker/shard-worker.${extension}`, import.meta.url)
export const consoleWorker = new URL(`../console/console-worker.${extension}`, import.meta.url)
export const registryWorker = new URL(`../registry/registry-worker.${extension}`, import.meta.url)
export const tierWorker = new URL(`../tier/tier-worker.${extension}`, import.meta.url)
export const nodeWorker = new URL(`../testing/node-worker.${extension}`, import.meta.url)
export const mirrorWorker = new URL(`../mirror/mirror-worker.${extension}`, import.meta.url)
