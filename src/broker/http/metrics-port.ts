// Opens the HTTP port with /metrics, the probes and, on a broker, the console.
//
// Thread: control.

import { LIMITS } from '../../config/limits.ts'
import type { Settings } from '../../config/settings.ts'
import { topicSettings } from '../../config/topic-configs.ts'
import { openOperatorPort } from '../../http/operator-port.ts'
import type { HttpServer } from '../../http/server.ts'
import { realClock } from '../../lib/real-env.ts'
import { serverPropertyOf } from '../../metadata/topic-defaults.ts'
import type { Counters } from '../../observe/counters.ts'
import { ErrorCounts } from '../../observe/error-counts.ts'
import { Histograms } from '../../observe/histograms.ts'
import { LimitedLog } from '../../observe/limited-log.ts'
import type { Log } from '../../observe/log.ts'
import type { SharedMemory } from '../../shard/shared-memory.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { cannotListen } from '../listeners.ts'
import type { Certificates } from '../security/certificates.ts'
import type { ShardHandle } from '../threads/shard-handle.ts'
import type { NodeTier } from '../tier/node-tier.ts'
import { BrokerMetrics } from './broker-metrics.ts'
import { consoleNode, consoleRoutes, type Served } from './console-node.ts'
import { ConsoleThread } from './console-thread.ts'
import { httpsOptions } from './http-users.ts'
import { quorumMetrics } from './quorum-metrics.ts'
import { unreadiness } from './readiness.ts'
import { securityMetrics } from './security-metrics.ts'
import { tierMetrics } from './tier-metrics.ts'

const SHARD_STATE_TIMEOUT_MS = 2000

export interface MetricsPortOptions {
  readonly settings: Settings
  readonly plane: ControlPlane
  readonly shards: readonly ShardHandle[]
  readonly shared: Pick<SharedMemory, 'histograms' | 'errors'>
  /** It is null on a node that serves no clients, which has no console. */
  readonly served: Served | null
  readonly certificates: Certificates
  /** A controller has none. */
  readonly tier?: NodeTier
  /** The counters of each shard, then those of the control thread. */
  readonly counters: readonly Counters[]
  readonly listenerNames: readonly string[]
  readonly directories: DataDirectories
  /** Returns the error that ended the broker, or null while it is healthy. */
  readonly failure: () => Error | null
  readonly log: Log
}

/** Resolves to null if millrace.http.listener is not set. */
export async function openMetricsPort(options: MetricsPortOptions): Promise<HttpServer | null> {
  const { settings, plane, shards, shared, served, certificates, counters, listenerNames, directories, failure, log } =
    options
  const listener = settings['millrace.http.listener']
  if (listener === null) return null
  const { histograms, errors } = shared
  const { configs } = plane.image
  const { tier } = options
  const defaults = serverPropertyOf(configs, settings['node.id'], (name) => settings.given[name])
  const metrics = new BrokerMetrics({
    image: plane.image,
    shards: shards.map(({ shared }) => shared),
    counters: counters.slice(0, shards.length),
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
    security: () =>
      securityMetrics({ counters, expiries: certificates.expiries(), openListeners: settings.security.openListeners }),
    tier: async (states) =>
      tier?.isUsed ? tierMetrics({ ...tier.report(states), ...(await tier.thread.traffic()) }) : [],
    groupLagsMax: LIMITS.groupLagsMax,
    partitionOffsetsMax: LIMITS.partitionOffsetsMax,
    stateTimeoutMs: SHARD_STATE_TIMEOUT_MS,
  })
  const consoleThread =
    served &&
    new ConsoleThread(consoleNode(settings, served, histograms, shards.length), served.registry, () =>
      consoleRoutes(settings, served.listeners, certificates.current),
    )
  const clientLog = new LimitedLog(log, settings['millrace.log.client.lines.max'], realClock.nowMs)
  const https = () => httpsOptions(settings, served?.listeners ?? [], certificates.current)
  try {
    const port = await openOperatorPort({
      ...listener,
      tls: https(),
      metricsToken: settings['millrace.http.metrics.token'],
      metrics: () => metrics.text(),
      health: () => metrics.problems(),
      readiness: async () => [...(await metrics.problems()), ...clusterProblems(settings, plane)],
      consolePages: consoleThread,
      onError: (error) => log.error({ err: error }, 'an HTTP request failed'),
      onRefused: (address, reason) =>
        clientLog.write('info', () => ({ address, reason }), 'an HTTP client was refused'),
    })
    certificates.onRenewed(() => {
      port.renew(https())
      consoleThread?.onRenewed()
    })
    log.info({ port: port.port }, 'metrics are served')
    return {
      ...port,
      close() {
        port.close()
        consoleThread?.close()
      },
    }
  } catch (error) {
    throw cannotListen(listener, error)
  }
}

function clusterProblems(settings: Settings, { image, isCurrent, quorum }: ControlPlane): string[] {
  if (settings.cluster === null) return []
  const roles = settings['process.roles']
  return unreadiness({
    nodeId: settings['node.id'],
    isBroker: roles.includes('broker'),
    mustVote: roles.includes('controller') && settings['controller.quorum.auto.join.enable'],
    image,
    isCurrent,
    quorum: quorum.describe(),
  })
}
