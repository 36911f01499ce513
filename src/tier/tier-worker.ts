// The entry of the tier's thread, which broker/tier/node-tier.ts starts for the first tiered topic.

import { parentPort, workerData } from 'node:worker_threads'
import { diskReserveBytes } from '../config/limits.ts'
import type { Settings } from '../config/settings.ts'
import { realClock, realDisk, realRandom } from '../lib/real-env.ts'
import { ThreadCalls } from '../lib/thread-calls.ts'
import { DescriptorHolds } from '../memory/descriptor-holds.ts'
import { loadNative } from '../native/load.ts'
import { ChunkCache } from './chunk-cache.ts'
import { type TierApi, UNREAD_MS_MAX } from './contract.ts'
import { openStore, prepareStore } from './stores/open-store.ts'
import { Tier } from './tier.ts'

export interface TierStart {
  readonly settings: Settings
  readonly cacheDirectory: string
  readonly holds: SharedArrayBuffer
}

export interface TierHost {
  onError(message: string): void
}

export interface TierThreadApi {
  call(name: keyof TierApi, args: unknown[]): Promise<unknown>
}

const { settings, cacheDirectory, holds } = workerData as TierStart
const [native, env] = [loadNative(), { clock: realClock, random: realRandom, disk: realDisk }]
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
  store: openStore(settings.tier!, native),
  cache,
  crc32c: native.crc32c,
  scanFile: native.scanFile,
  onError,
})
const prepared = prepareStore(settings.tier!).catch(({ message }: Error) => onError(message))

setInterval(() => cache.closeLocalFiles(), UNREAD_MS_MAX)

const api: TierThreadApi = { call: (name, args) => prepared.then(() => Reflect.apply(tier[name], tier, args)) }
const control = new ThreadCalls<TierHost, TierThreadApi>(parentPort!, api, { rejecting: ['call'] })
