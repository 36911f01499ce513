// The schema registry's thread, as the control thread sees it. It loads while the broker starts. If it dies, a new one
// takes its port.
//
// Thread: control, which also checks the registry's logins and ACLs.
import { formatAddress, isWildcard } from '../../../base/config/listeners.ts'
import { requiresLogins } from '../../../base/config/security/exposure.ts'
import { brokerListeners } from '../../../base/config/settings.ts'
import { installedPackage, threadProgram } from '../../../base/lib/package-folder.ts'
import { setTimeout } from '../../../base/lib/timers.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../base/model/acl.ts'
import { QuotaKey } from '../../../base/model/quota.ts'
import type { RegistryApi, RegistryHost, RegistryLinks, RegistryStart } from '../../../services/registry/contract.ts'
import { schemasTopic } from '../internal-topics.ts'
import type { NodeSecurity } from '../security/node-security.ts'
import type { Service, ServingNode } from '../service.ts'
import { ServiceThread } from '../threads/service-thread.ts'
import { httpsOptions, needsCertificate, usersListener } from './http-users.ts'

const RESTART_MS = 1000
const RESOURCE_LIMITS = { maxOldGenerationSizeMb: 1024 }
const UNAVAILABLE = {
  status: 500,
  body: JSON.stringify({ error_code: 500, message: 'The schema registry is not running.' }),
}

export class RegistryThread implements Service {
  /** It is null until the registry listens. */
  url: string | null = null
  readonly #security: NodeSecurity
  readonly #thread: ServiceThread<RegistryApi, RegistryHost>
  readonly #copiedEnd: RegistryHost['copiedEnd']
  #node: ServingNode | null = null
  #port: number
  #isServing = false
  #isClosed = false

  constructor(security: NodeSecurity, copiedEnd: RegistryHost['copiedEnd']) {
    this.#copiedEnd = copiedEnd
    this.#security = security
    this.#port = security.options.settings['millrace.schema.registry.listener']!.port
    this.#thread = new ServiceThread({
      name: 'the schema registry',
      program: threadProgram('services/registry/registry-worker'),
      resourceLimits: RESOURCE_LIMITS,
      host: this.#host(),
      rejecting: ['authenticate'],
      onDeath: (error) => {
        security.options.log.error({ err: error }, "the schema registry's thread has failed")
        // A thread that dies before it serves fails `#start`, whose caller decides.
        if (this.#isServing) this.#restart()
        this.#isServing = false
      },
    })
    security.certificates.onRenewed(() => this.#isServing && this.#thread.running!.notify.renew(this.#links()))
  }

  load(): void {
    this.#thread.use()
  }

  open(node: ServingNode): Promise<void> {
    this.#node = node
    return this.#start()
  }

  get: RegistryApi['get'] = async (path, authorization) =>
    this.#isServing ? this.#thread.running!.call.get(path, authorization).catch(() => UNAVAILABLE) : UNAVAILABLE

  areRegistered: RegistryApi['areRegistered'] = async (subject, ids) =>
    this.#isServing ? this.#thread.running!.call.areRegistered(subject, ids).catch(() => null) : null

  close(): Promise<void> {
    this.#isClosed = true
    this.#isServing = false
    return this.#thread.close()
  }

  /** Only a new thread forgets the schemas that are gone. */
  onTruncated(): void {
    if (!this.#isServing) return
    this.#isServing = false
    this.#thread.stop(new Error('_schemas was truncated'))
    this.#restart()
  }

  #restart(): void {
    const onFailure = (error: Error) => {
      if (this.#isClosed) return
      this.#security.options.log.error(error.message)
      this.#thread.stop(error)
      this.#restart()
    }
    setTimeout(() => this.#start().catch(onFailure), RESTART_MS).unref()
  }

  async #start(): Promise<void> {
    const { settings, log } = this.#security.options
    const { host } = settings['millrace.schema.registry.listener']!
    const given: RegistryStart = {
      ...this.#links(),
      nodeId: settings['node.id'],
      clusterId: this.#node!.directories.metadata.clusterId,
      release: installedPackage().version,
      listener: { host, port: this.#port },
      compatibility: settings['millrace.schema.registry.compatibility'],
      token: settings['millrace.http.token'],
      needsLogin: requiresLogins(brokerListeners(settings).map(({ name }) => settings.security.listeners[name]!)),
      needsCertificate: needsCertificate(settings, this.#node!.listeners),
      hasAuthorizer: settings.security.authorizer !== null,
      failureDelayMs: settings['connection.failed.authentication.delay.ms'],
    }
    try {
      this.#port = await this.#thread.use().call.start(given)
      // Node delivers a worker's last result and its exit in one turn.
      if (this.#thread.running === null) throw new Error('its thread has ended')
    } catch (error) {
      const reason = (error as Error).message.replace(/.*EADDRINUSE.*/, 'the address is in use')
      throw new Error(`the schema registry cannot listen on ${formatAddress(given.listener)}: ${reason}`)
    }
    this.#isServing = true
    const address = formatAddress({ host: isWildcard(host) ? '127.0.0.1' : host, port: this.#port })
    this.url = `${given.https === null ? 'http' : 'https'}://${address}`
    log.info({ url: this.url }, 'the schema registry is served')
  }

  #links(): RegistryLinks {
    const { options, certificates } = this.#security
    const { listeners, ownRoute } = this.#node!
    const ofNode = ownRoute!()
    if (ofNode === null) {
      throw new Error(
        'the schema registry reads _schemas as this node, which has no login of its own: set sasl.mechanism.inter.broker.protocol, ' +
          'and the username and password of its sasl.jaas.config',
      )
    }
    return { broker: ofNode, https: httpsOptions(options.settings, listeners, certificates.current) }
  }

  #host(): RegistryHost {
    const { options, thread } = this.#security
    const { settings, clientLog } = options
    const authorizer = thread.authorizerOf('SchemaRegistry')
    return {
      authenticate: async (authorization, caller) => {
        const listener = usersListener(settings, this.#node!.listeners)
        const logouts = thread.sessions.logoutCount
        const identity = await thread.sessions.authenticateHttp(listener?.name, authorization, caller)
        if (identity === null) return null
        const { principal, expiresAtMs, credential } = identity
        return { principal, expiresAtMs, proof: { logouts, credential } }
      },
      isCurrent: ({ principal, proof }) => thread.sessions.isCurrent(principal, proof),
      audit: (caller, change) => thread.audit.changed(caller, change),
      allows: (caller, operation, topic) =>
        authorizer.allows(
          caller,
          operation,
          topic === null ? ResourceType.Cluster : ResourceType.Topic,
          topic ?? CLUSTER_NAME,
        ),
      mayDescribe: (caller, topics) =>
        topics.map((topic) =>
          (authorizer.silent ?? authorizer).allows(caller, Operation.Describe, ResourceType.Topic, topic),
        ),
      charge: (caller, bytes, pauseMsMax) => {
        const pauseMs = thread.quotas.charge(caller, QuotaKey.Produce, 0)
        if (pauseMs <= pauseMsMax) thread.quotas.charge(caller, QuotaKey.Produce, bytes)
        return pauseMs
      },
      copiedEnd: this.#copiedEnd,
      newTopic: () => {
        const { partitionCount, replicationFactor, configs } = schemasTopic(
          settings,
          this.#node!.plane.image.brokers.count,
        )
        return { partitions: partitionCount, replicationFactor, config: configs }
      },
      log: (level, message) => clientLog.write(level, () => ({ component: 'schema-registry' }), message),
    }
  }
}
