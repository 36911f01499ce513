// The entry point of the tier thread, which does all of a node's I/O with the object store. The control thread starts
// it for the first call to the store (features/tier/control/node-tier.ts), so a node without tiered topics never loads
// it.
//
// This file builds the store, the chunk cache and the `Tier` that serves the calls of contract.ts. Calls arrive from
// the control thread on the parent port, and from each shard on a port of its own (tier-port.ts).

import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { diskReserveBytes } from '../../../base/config/limits.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { realClock, realDisk, realRandom } from '../../../base/lib/real-env.ts'
import { ThreadCalls } from '../../../base/lib/thread-calls.ts'
import { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { loadNative } from '../../../base/native/load.ts'
import { ChunkCache } from './chunk-cache.ts'
import { type RelayToTier, UNREAD_MS_MAX } from './contract.ts'
import { openStore, prepareStore } from './stores/open-store.ts'
import { Tier } from './tier.ts'
import type { TierPortApi } from './tier-port.ts'

/** The thread's `workerData`. */
export interface TierStart {
  readonly settings: Settings
  /** The log directory on whose disk the cache keeps its files. */
  readonly cacheDirectory: string
  /** The memory of `DescriptorHolds`, in which all threads count their references to open files. */
  readonly holds: SharedArrayBuffer
}

/** The tier thread may call these on the control thread. */
export interface TierHost {
  /** Writes the message to the broker's log as an error. */
  onError(message: string): void
}

/** The control thread may call these on the tier thread. */
export interface TierThreadApi extends TierPortApi {
  /** Serves a shard's port until either thread closes it or ends. */
  connect(port: MessagePort): void
}

const { settings, cacheDirectory, holds } = workerData as TierStart
// Only a node that has a store starts this thread.
const storeSettings = settings.tier!
const native = loadNative()
const env = { clock: realClock, random: realRandom, disk: realDisk }

// The cache shrinks at twice the free space that the shards keep in reserve, so that it gives way before producers are
// refused. The factor was chosen, not measured.
const freeBytesMin = 2 * diskReserveBytes(settings['millrace.journal.bytes'], settings['millrace.shards'])
const cache = new ChunkCache(
  env,
  cacheDirectory,
  new DescriptorHolds(holds),
  settings['millrace.tier.cache.bytes'],
  freeBytesMin,
)

const tier = new Tier({
  settings,
  env,
  store: openStore(storeSettings, native, settings['log.dirs']),
  cache,
  crc32c: native.crc32c,
  scanFile: native.scanFile,
  onError: logError,
})

// A failure here is only logged. The calls that need the store then fail with errors of their own.
const storePrepared = prepareStore(storeSettings).catch((error: Error) => logError(error.message))

setInterval(() => cache.closeLocalFiles(), UNREAD_MS_MAX)

const call: RelayToTier = (name, args) => storePrepared.then(() => Reflect.apply(tier[name], tier, args))

// A store is expected to fail at times, so `rejecting` sends the errors of `call` back to the caller.
const controlThread = new ThreadCalls<TierHost, TierThreadApi>(parentPort!, { call, connect }, { rejecting: ['call'] })

function connect(shardPort: MessagePort): void {
  // The object listens on the port, which keeps it alive.
  new ThreadCalls(shardPort, { call }, { rejecting: ['call'] })
}

function logError(message: string): void {
  controlThread.notify.onError(message)
}
