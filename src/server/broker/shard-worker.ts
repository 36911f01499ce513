// The entry file of a shard's worker thread. The first message says which shard it is.
import { parentPort } from 'node:worker_threads'
import { assert } from '../../base/lib/assert.ts'
import { loadNative } from '../../base/native/load.ts'
import { runShard } from './threads/shard-thread.ts'
import type { ShardData } from './threads/thread-apis.ts'

const port = parentPort
assert(port !== null, 'a shard runs in a worker thread')
// Deno's port has no `close`. Its workers end as those of a browser do.
port.close ??= () => (globalThis as unknown as { close(): void }).close()
port.once('message', (data: ShardData) => {
  loadNative().nameThread(`shard-${data.shardIndex}`)
  runShard(data, port, true)
})
