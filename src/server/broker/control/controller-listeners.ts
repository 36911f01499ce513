// This node's controller listeners. They are bound before the quorum's driver starts, because it advertises their
// ports. They serve requests once the metadata has loaded, and are then registered in it.
//
// Owner: the control thread.

import { lookup } from 'node:dns/promises'
import { isWildcard } from '../../../base/config/listeners.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import { randomUuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import { featureRanges } from '../../../cluster/controller/feature-levels.ts'
import type { QuorumLeader } from '../../../cluster/raft/quorum-options.ts'
import type { LogDirectory } from '../../../cluster/raft/store/log-directory.ts'
import { type Features, featuresOf } from '../../api/18-api-versions.ts'
import { controllerApis } from '../../api/table.ts'
import { addressLimits } from '../../net/connection-quota.ts'
import { ActiveController } from '../active-controller.ts'
import { followConnectionLimits } from '../connection-limits.ts'
import { listenAddress } from '../listen-address.ts'
import { advertisedOf, type BoundListener, cannotListen } from '../listeners.ts'
import type { NodeConnector } from '../node-connector.ts'
import { registeredListeners } from '../registration.ts'
import type { NodeSecurity } from '../security/node-security.ts'
import { BalanceDriver } from './balance-driver.ts'
import type { ControlPlane } from './control-plane.ts'
import type { ControlRequests } from './control-requests.ts'
import { ControllerChannel } from './controller-channel.ts'
import { ControllerPort } from './controller-port.ts'
import { ControllerRegistrar } from './controller-registrar.ts'
import { sessionOpener } from './controller-tls.ts'
import { DeadBrokers } from './dead-brokers.ts'
import { ReachedBrokers } from './reached-brokers.ts'
import { RivalQuorums } from './rival-quorums.ts'

const CONNECTIONS_MAX = 4096
const BYTES_IN_FLIGHT_MAX = 64 << 20

/** How long a registration looks for the active controller before a line is logged. */
const REGISTRATION_MS_MAX = 10_000

interface Served {
  readonly plane: ControlPlane
  readonly requests: ControlRequests
}

export interface ControllerListenersOptions {
  readonly env: Env
  readonly settings: Settings
  /** The directory that holds the metadata log. */
  readonly metadata: LogDirectory
  readonly connector: NodeConnector
  readonly security: NodeSecurity
  readonly log: Log
  /** Called if this node must stop. */
  readonly onFatal: (error: Error) => void
  /** Receives a line for the node's log. It may be called often. */
  readonly onProblem: (what: string) => void
}

export class ControllerListeners {
  readonly bound: BoundListener[] = []
  /** It is null until the listeners serve. */
  balancer: BalanceDriver | null = null
  readonly #options: ControllerListenersOptions
  readonly #ports: ControllerPort[] = []
  readonly #active: ActiveController
  readonly #channel: ControllerChannel
  readonly #deadBrokers: DeadBrokers
  #registrar: ControllerRegistrar | null = null
  #reached: ReachedBrokers | null = null
  #rivals: RivalQuorums | null = null
  #served: Served | null = null
  /** It is null until the first listener opens. */
  #addressLimits: Awaited<ReturnType<typeof addressLimits>> | null = null
  /** The quorum's last leader that this node knows of. */
  #lastLeaderId = NO_BROKER
  /** Resolves to `#served`. A request that arrives during startup waits for it, without a timeout. */
  readonly #serving = Promise.withResolvers<Served>()

  static async open(options: ControllerListenersOptions): Promise<ControllerListeners> {
    const listeners = new ControllerListeners(options)
    try {
      await listeners.#open()
      return listeners
    } catch (error) {
      await listeners.close()
      throw error
    }
  }

  private constructor(options: ControllerListenersOptions) {
    this.#options = options
    const { env, settings, connector, log } = options
    this.#deadBrokers = new DeadBrokers({
      clock: env.clock,
      nodeId: settings['node.id'],
      plane: () => this.#served?.plane ?? null,
      reachedAt: (broker) => this.#reached?.addressesOf(broker) ?? [],
      isRefused: connector.isRefused,
      listenerHungUpMs: (nodeId) => {
        const voter = this.#served?.plane.quorum.describe().voters.find(({ id }) => id === nodeId)
        return Math.max(...(voter?.endpoints ?? []).map((endpoint) => connector.hungUpMs(endpoint)))
      },
      log,
    })
    const { sessions } = options.security.thread
    sessions.onEnding(() => {
      for (const port of this.#ports) port.closeEnded((session) => sessions.checkEnded(session))
    })
    this.#active = new ActiveController(settings['controller.listener.names'][0]!)
    this.#channel = new ControllerChannel({
      clock: env.clock,
      controller: this.#active,
      connect: connector.connect,
      nodeId: settings['node.id'],
      requestTimeoutMs: REGISTRATION_MS_MAX,
      retryTimeoutMs: REGISTRATION_MS_MAX,
    })
  }

  onLeader(leader: QuorumLeader): void {
    const { leaderId } = leader
    this.#active.set(leader)
    if (leaderId === NO_BROKER) return
    if (leaderId === this.#options.settings['node.id']) this.#deadBrokers.onActivated(this.#lastLeaderId)
    this.#lastLeaderId = leaderId
  }

  /**
   * Rejects if another quorum has this cluster's id. No request of that quorum's leader has reached this node's quorum
   * by then.
   */
  async serve(plane: ControlPlane, requests: ControlRequests): Promise<void> {
    const { env, settings, metadata, connector, onProblem, onFatal } = this.#options
    this.#rivals = new RivalQuorums({
      clock: env.clock,
      self: { id: metadata.nodeId, directoryId: metadata.directoryId },
      clusterId: metadata.clusterId,
      servers: settings.cluster!.isSoleController
        ? []
        : settings.cluster!.bootstrap.filter((each) => !connector.isLocal(each)),
      voters: () => plane.quorum.describe().voters,
      connect: connector.connect,
      onProblem,
      onFatal,
    })
    await followConnectionLimits({
      image: plane.image,
      settings,
      log: this.#options.log,
      lookUp,
      limitsOf: addressLimits,
      apply: (limits) => {
        this.#addressLimits = limits
      },
    })
    await this.#rivals.start()
    this.#reached = new ReachedBrokers({ clock: env.clock, image: plane.image, reach: connector.reach })
    this.balancer = new BalanceDriver({ clock: env.clock, settings, plane, log: this.#options.log })
    this.#served = { plane, requests }
    this.#serving.resolve(this.#served)
    this.#registrar = new ControllerRegistrar({
      clock: env.clock,
      image: plane.image,
      channel: this.#channel,
      registration: {
        controllerId: settings['node.id'],
        incarnationId: randomUuid((count) => env.random.bytes(count)),
        zkMigrationReady: false,
        listeners: registeredListeners(settings, this.bound),
        features: featureRanges(),
      },
      onProblem: (what) => onProblem(plane.quorum.explain(what)),
    })
  }

  /** Call this after closing the control plane, whose last messages need the listeners. */
  async close(): Promise<void> {
    this.balancer?.close()
    this.#rivals?.close()
    this.#registrar?.close()
    this.#channel.close()
    await Promise.all(this.#ports.map((port) => port.close()))
  }

  async #open(): Promise<void> {
    const { env, settings, connector, log } = this.#options
    const names = settings['controller.listener.names']
    for (const { name, host, port } of settings.listeners.filter((listener) => names.includes(listener.name))) {
      const address = await listenAddress(host, { resolveName: connector.resolveName, settings, clock: env.clock, log })
      const opened = await this.#listen(name, isWildcard(address) ? { port } : { host: address, port }).catch(
        (error) => {
          throw cannotListen({ host, port }, error)
        },
      )
      this.#ports.push(opened)
      const bound = { name, host, port: opened.port }
      this.bound.push(bound)
      const [advertised] = advertisedOf(settings, [bound])
      connector.addLocal(advertised!, { host: isWildcard(address) ? '127.0.0.1' : address, port: opened.port })
    }
  }

  async #listen(listenerName: string, address: { host?: string; port: number }): Promise<ControllerPort> {
    const { settings, metadata, security, onProblem } = this.#options
    this.#addressLimits ??= await addressLimits(settings, lookUp)
    return ControllerPort.listen(address, {
      cluster: { clusterId: metadata.clusterId, listenerName },
      quorum: { handle: async (request) => (await this.#serving.promise).plane.quorum.handle(request) },
      apis: controllerApis,
      gate: security.thread.gate,
      openSession: sessionOpener(security, listenerName),
      strangerMsMax: settings['millrace.first.request.timeout.ms'],
      features: () => this.#features(),
      clients: this.#deadBrokers,
      handle: async (request) => (await this.#serving.promise).requests.serve(controllerApis, request),
      onProblem,
      requestBytesMax: settings['socket.request.max.bytes'],
      connectionsMax: CONNECTIONS_MAX,
      isShutOut: (from) => (this.#addressLimits!.overrides.get(from) ?? this.#addressLimits!.perAddressMax) === 0,
      bytesInFlightMax: BYTES_IN_FLIGHT_MAX,
      idleMsMax: settings['connections.max.idle.ms'],
    })
  }

  #features(): Features {
    const { image, quorum } = this.#served?.plane ?? {}
    return featuresOf(image, quorum?.kraftVersion ?? 0)
  }
}

async function lookUp(host: string): Promise<string> {
  return (await lookup(host)).address
}
