// The limits on the memory and time that one connection, and all connections of a shard together, may take. They come
// from the settings.
import { LIMITS } from '../../base/config/limits.ts'
import type { Settings } from '../../base/config/settings.ts'

/** About 24 days, which stands for no timeout. */
const FOREVER_MS = 2 ** 31 - 1
/** Above this fraction of the output limit, a connection is not read until its responses have been sent. */
const HIGH_PART = 16

export interface ConnectionLimits {
  frameBytesMax: number
  requestsMax: number
  requestBytesMax: number
  shardRequestBytesMax: number
  outputBytesMax: number
  outputBytesHigh: number
  heldOutputBytesMax: number
  firstFrameBytesMax: number
  firstFrameMs: number
  /**
   * `firstFrameMs` applies also where no login is needed. By default it does not, since some clients connect long
   * before their first request, and never again.
   */
  hurriesAll: boolean
  progressMs: number
  idleMs: number
}

export function connectionLimits(settings: Settings): ConnectionLimits {
  const idleMs = settings['connections.max.idle.ms']
  const outputBytesMax = settings['millrace.connection.output.bytes.max']
  return {
    frameBytesMax: settings['socket.request.max.bytes'],
    requestsMax: settings['millrace.connection.requests.max'],
    requestBytesMax: settings['millrace.connection.request.bytes.max'],
    shardRequestBytesMax: settings['millrace.shard.request.bytes.max'],
    outputBytesMax,
    outputBytesHigh: Math.floor(outputBytesMax / HIGH_PART),
    heldOutputBytesMax: settings['millrace.shard.output.bytes.max'],
    firstFrameBytesMax: LIMITS.firstFrameBytesMax,
    firstFrameMs: settings['millrace.first.request.timeout.ms'],
    hurriesAll: settings.given['millrace.first.request.timeout.ms'] !== undefined,
    progressMs: settings['millrace.request.progress.timeout.ms'],
    // In Kafka a negative value disables the timeout.
    idleMs: idleMs < 0 ? FOREVER_MS : Math.min(idleMs, FOREVER_MS),
  }
}
