// The entry of the tier's thread, which server/broker/tier/node-tier.ts starts for the first tiered topic.

import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { diskReserveBytes } from '../../base/config/limits.ts'
import type { Settings } from '../../base/config/settings.ts'
import { realClock, realDisk, realRandom } from '../../base/lib/real-env.ts'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import { DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import { loadNative } from '../../base/native/load.ts'
import { ChunkCache } from './chunk-cache.ts'
import { type RelayToTier, UNREAD_MS_MAX } from './contract.ts'
import { openStore, prepareStore } from './stores/open-store.ts'
import { Tier } from './tier.ts'
import type { TierPortApi } from './tier-port.ts'

export interface TierStart {
  readonly settings: Settings
  readonly cacheDirectory: string
  readonly holds: SharedArrayBuffer
}

export interface TierHost {
  onError(message: string): void
}

export interface TierThreadApi extends TierPortApi {
  /** Serves a shard's port until either thread closes it or ends. */
  connect(port: MessagePort): void
}

const { settings, cacheDirectory, holds } = workerData as TierStart
const native = loadNative()
const env = { clock: realClock, random: realRandom, disk: realDisk }
const onError = (message: string): void => control.notify.onError(message)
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
  store: openStore(settings.tier!, native, settings['log.dirs']),
  cache,
  crc32c: native.crc32c,
  scanFile: native.scanFile,
  onError,
})
const prepared = prepareStore(settings.tier!).catch(({ message }: Error) => onError(message))

setInterval(() => cache.closeLocalFiles(), UNREAD_MS_MAX)

const call: RelayToTier = (name, args) => prepared.then(() => Reflect.apply(tier[name], tier, args))
const api: TierThreadApi = { call, connect: (port) => void new ThreadCalls(port, { call }, { rejecting: ['call'] }) }
const control = new ThreadCalls<TierHost, TierThreadApi>(parentPort!, api, { rejecting: ['call'] })
