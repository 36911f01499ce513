// The HTTP port with /metrics, the probes and, on a broker, the console.
//
// Thread: control.

import { LIMITS } from '../../../base/config/limits.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { topicValues } from '../../../base/config/topic-configs.ts'
import { openOperatorPort } from '../../../base/http/operator-port.ts'
import type { HttpServer } from '../../../base/http/server.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { MIN_INSYNC_REPLICAS } from '../../../base/model/protocol-values.ts'
import { ErrorCounts } from '../../../base/observe/error-counts.ts'
import { Histograms } from '../../../base/observe/histograms.ts'
import { LimitedLog } from '../../../base/observe/limited-log.ts'
import { serverPropertyOf } from '../../../cluster/metadata/topic-defaults.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { FeatureService } from '../control-feature.ts'
import { cannotListen } from '../listeners.ts'
import type { NodeSecurity } from '../security/node-security.ts'
import type { Service, ServingNode } from '../service.ts'
import { BrokerMetrics } from './broker-metrics.ts'
import { clockMetrics } from './clock-metrics.ts'
import { consoleNode, consoleRoutes } from './console-node.ts'
import { ConsoleThread } from './console-thread.ts'
import { consoleUrlOf, madeTokenOf } from './console-url.ts'
import { httpsOptions } from './http-users.ts'
import { linkMetrics } from './link-metrics.ts'
import { quorumMetrics } from './quorum-metrics.ts'
import { unreadiness } from './readiness.ts'
import type { RegistryThread } from './registry-thread.ts'
import { securityMetrics } from './security-metrics.ts'

const SHARD_STATE_TIMEOUT_MS = 2000

export class MetricsPort implements Service {
  /** It is null until the port listens. */
  server: HttpServer | null = null
  /** It is null until then, and on a node without a console. */
  consoleUrl: string | null = null
  readonly #security: NodeSecurity
  readonly #registry: RegistryThread | null
  readonly #features: readonly FeatureService[]
  /** A node that serves no clients has no console. */
  #console: ConsoleThread | null = null

  constructor(security: NodeSecurity, registry: RegistryThread | null, features: readonly FeatureService[]) {
    this.#security = security
    this.#registry = registry
    this.#features = features
  }

  async open(node: ServingNode): Promise<void> {
    const { plane, listeners } = node
    const { options, certificates } = this.#security
    const { settings, log } = options
    const listener = settings['millrace.http.listener']!
    const metrics = metricsOf(node, this.#security, this.#features)
    const madeToken = madeTokenOf(settings)
    if (listeners.length > 0) {
      const routes = () => consoleRoutes(settings, listeners, certificates.current)
      const described = consoleNode(settings, node, this.#registry !== null, madeToken)
      this.#console = new ConsoleThread(described, this.#registry, this.#security.thread, routes)
    }
    const clientLog = new LimitedLog(log, settings['millrace.log.client.lines.max'], realClock.nowMs)
    const https = () => httpsOptions(settings, listeners, certificates.current)
    const server = await openOperatorPort({
      ...listener,
      tls: https(),
      metricsToken: settings['millrace.http.metrics.token'],
      hasPublicMetrics: settings.security.hasPublicMetrics,
      metrics: () => metrics.text(),
      health: () => metrics.problems(),
      readiness: async () => [...(await metrics.problems()), ...clusterProblems(settings, plane)],
      consolePages: this.#console,
      onError: (error) => log.error({ err: error }, 'an HTTP request failed'),
      onRefused: (address, reason) =>
        clientLog.write('info', () => ({ address, reason }), 'an HTTP client was refused'),
    }).catch((error) => Promise.reject(cannotListen(listener, error)))
    this.server = server
    this.consoleUrl = this.#console && consoleUrlOf(settings, server.port, madeToken)
    certificates.onRenewed(() => {
      server.renew(https())
      this.#console?.onRenewed()
    })
    log.info({ port: server.port }, 'metrics are served')
  }

  async close(): Promise<void> {
    this.server?.close()
    await this.#console?.close()
  }
}

function metricsOf(
  node: ServingNode,
  { options, certificates }: NodeSecurity,
  features: readonly FeatureService[],
): BrokerMetrics {
  const { plane, listeners, shards, shared, counters, directories, failure } = node
  const { settings } = options
  const { histograms, errors } = shared
  const { configs } = plane.image
  const defaults = serverPropertyOf(configs, settings['node.id'], (name) => settings.given[name])
  const faults = () => [
    linkMetrics(settings['node.id'], node.failingLinks()),
    clockMetrics(settings['node.id'], plane.image, plane.quorum.describe().leaderId),
  ]
  return new BrokerMetrics({
    clusterId: directories.metadata.clusterId,
    image: plane.image,
    nodeId: settings['node.id'],
    shards,
    topicTraffic: node.topicTraffic,
    counters: counters.slice(0, shared.shards),
    histograms: Array.from({ length: shared.shards }, (_, shard) => new Histograms(histograms, shard)),
    errors: Array.from({ length: shared.shards + 1 }, (_, thread) => new ErrorCounts(errors, thread)),
    arenaBytes: settings['millrace.arena.bytes'],
    listenerNames: listeners.map(({ name }) => name),
    logDirectories: directories.all,
    minIsrOf: (topic) => topicValues(configs.ofTopic(topic), defaults).number(MIN_INSYNC_REPLICAS),
    failure,
    ...(settings.cluster !== null && {
      quorum: () => quorumMetrics(plane, settings['process.roles'].includes('controller'), node.balancer, faults()),
    }),
    security: () =>
      securityMetrics({ counters, expiries: certificates.expiries(), openListeners: settings.security.openListeners }),
    features,
    topicsShownMax: LIMITS.topicsShownMax,
    groupSizesMax: LIMITS.groupSizesMax,
    groupLagsMax: LIMITS.groupLagsMax,
    groupLagSumsMax: LIMITS.groupLagSumsMax,
    partitionOffsetsMax: LIMITS.partitionOffsetsMax,
    stateTimeoutMs: SHARD_STATE_TIMEOUT_MS,
  })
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
