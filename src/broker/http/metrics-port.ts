// Opens the HTTP port with /metrics, /healthz and, on a broker, the console.
//
// Thread: control.
import { LIMITS } from '../../config/limits.ts'
import { isLoopback, isWildcard } from '../../config/listeners.ts'
import type { Settings } from '../../config/settings.ts'
import { topicSettings } from '../../config/topic-configs.ts'
import { serverPropertyOf } from '../../metadata/topic-defaults.ts'
import type { Counters } from '../../observe/counters.ts'
import { ErrorCounts } from '../../observe/error-counts.ts'
import { Histograms } from '../../observe/histograms.ts'
import { HttpPort } from '../../observe/http.ts'
import type { Log } from '../../observe/log.ts'
import type { SharedMemory } from '../../shard/shared-memory.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { type BoundListener, cannotListen } from '../listeners.ts'
import type { ShardHandle } from '../threads/shard-handle.ts'
import { BrokerMetrics } from './broker-metrics.ts'
import { type ConsoleNode, ConsoleThread } from './console-thread.ts'
import { quorumMetrics } from './quorum-metrics.ts'

const SHARD_STATE_TIMEOUT_MS = 2000

export interface MetricsPortOptions {
  readonly settings: Settings
  readonly plane: ControlPlane
  readonly shards: readonly ShardHandle[]
  readonly shared: Pick<SharedMemory, 'histograms' | 'errors'>
  /** The client listener and the shards' counters, for the console. Null on a node that serves no clients. */
  readonly served: { readonly listener: BoundListener; readonly counters: SharedArrayBuffer } | null
  /** The counters of each shard. */
  readonly counters: readonly Counters[]
  readonly listenerNames: readonly string[]
  readonly directories: DataDirectories
  /** Returns the error that ended the broker, or null while it is healthy. */
  readonly failure: () => Error | null
  readonly log: Log
}

/** Resolves to null if millrace.http.listener is not set. */
export async function openMetricsPort(options: MetricsPortOptions): Promise<HttpPort | null> {
  const { settings, plane, shards, shared, served, counters, listenerNames, directories, failure, log } = options
  const listener = settings['millrace.http.listener']
  if (listener === null) return null
  const { histograms, errors } = shared
  const { configs } = plane.image
  const defaults = serverPropertyOf(configs, settings['node.id'], (name) => settings.given[name])
  const metrics = new BrokerMetrics({
    image: plane.image,
    shards: shards.map(({ shared }) => shared),
    counters,
    histograms: shards.map((_, shard) => new Histograms(histograms, shard)),
    errors: Array.from({ length: shards.length + 1 }, (_, thread) => new ErrorCounts(errors, thread)),
    arenaBytes: settings['millrace.arena.bytes'],
    listenerNames,
    logDirectories: directories.all,
    minIsrOf: (topic) => topicSettings(configs.ofTopic(topic), defaults).minInSyncReplicas,
    failure,
    ...(settings.cluster !== null && {
      quorum: () => quorumMetrics(plane, settings['process.roles'].includes('controller')),
    }),
    groupLagsMax: LIMITS.groupLagsMax,
    partitionOffsetsMax: LIMITS.partitionOffsetsMax,
    stateTimeoutMs: SHARD_STATE_TIMEOUT_MS,
  })
  try {
    const port = await HttpPort.open({
      ...listener,
      metrics: () => metrics.text(),
      health: () => metrics.problems(),
      consolePages: served === null ? null : new ConsoleThread(consoleNode(settings, served, shared, shards.length)),
      onError: (error) => log.error({ err: error }, 'an HTTP request failed'),
    })
    log.info({ port: port.port }, 'metrics are served')
    return port
  } catch (error) {
    throw cannotListen(listener, error)
  }
}

function consoleNode(
  settings: Settings,
  { listener, counters }: NonNullable<MetricsPortOptions['served']>,
  { histograms }: Pick<SharedMemory, 'histograms'>,
  shards: number,
): ConsoleNode {
  const { host } = settings['millrace.http.listener']!
  const isLocal = isLoopback(host)
  // Where clients must authenticate, HTTP must not offer a way around that.
  const isUnauthenticated =
    settings.listeners.every(({ protocol }) => protocol === 'PLAINTEXT') && !settings.given['authorizer.class.name']
  return {
    nodeId: settings['node.id'],
    broker: { host: isWildcard(listener.host) ? '127.0.0.1' : listener.host, port: listener.port },
    token: settings['millrace.http.token'],
    isOpen: isLocal && isUnauthenticated,
    hosts: isLocal ? ['localhost', '127.0.0.1', '[::1]', host.toLowerCase()] : null,
    shards,
    counters,
    histograms,
  }
}
