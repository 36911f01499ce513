// The security of a node as its control thread holds it: the certificates, the validators of bearer tokens, the
// thread's own gate, and the identity with which the node connects to controllers.
//
// It exists before the metadata does, because the controller listener must authenticate the nodes that bring the
// metadata.

import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import { clearInterval, setInterval, TIMER_MS_MAX } from '../../../base/lib/timers.ts'
import { randomUuid } from '../../../base/model/uuid.ts'
import type { Counters } from '../../../base/observe/counters.ts'
import type { LimitedLog } from '../../../base/observe/limited-log.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { JwtVerdict } from '../../../base/sasl/server/exchange.ts'
import { JwtValidator } from '../../../base/sasl/server/jwt-validator.ts'
import { caIdsOf, listenerCa } from '../../../base/tls/client-cas.ts'
import type { ClientSecurity } from '../../../client/security.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { SecurityImage } from '../../../cluster/metadata/security.ts'
import type { ControlContext } from '../../api/define-api.ts'
import { Certificates, type NodeTls } from './certificates.ts'
import { type ThreadSecurity, threadSecurity } from './thread-security.ts'

export interface NodeSecurityOptions {
  readonly settings: Settings
  readonly env: Env
  readonly log: Log
  /** The rate-limited log for events that clients cause. */
  readonly clientLog: LimitedLog
  /** The counters of the control thread. */
  readonly counters: Counters
  readonly budgets: SharedArrayBuffer
}

/** The control plane, as security uses it. */
interface Plane extends Pick<ControlContext, 'submit'> {
  readonly image: MetadataImage
  readonly isCurrent: boolean
  readonly isActive: boolean
  readonly loginMetadata: MetadataImage
}

export class NodeSecurity {
  readonly options: NodeSecurityOptions
  readonly certificates: Certificates
  readonly thread: ThreadSecurity
  /** All threads of the node use it until the metadata has the cluster's. */
  readonly ownDecoyKey: string
  /** By listener name. */
  readonly #validators = new Map<string, JwtValidator>()
  #plane: Plane | null = null
  readonly #started = Promise.withResolvers<Plane>()
  #onKeysWithdrawn: (keyIds: readonly string[]) => void = () => undefined
  #withdrawnCas: ReadonlySet<string> = new Set()
  #toControllers: ClientSecurity
  #sweeping: NodeJS.Timeout | undefined

  /** Throws if a keystore or a truststore cannot be used. */
  constructor(options: NodeSecurityOptions) {
    this.options = options
    const { settings, env, log, clientLog } = options
    this.ownDecoyKey = randomUuid(env.random.bytes)
    this.certificates = new Certificates(settings, env.clock, log)
    this.#toControllers = controllerSecurity(settings, this.certificates)
    let before = this.certificates.current
    this.certificates.onRenewed((now) => {
      this.#toControllers = controllerSecurity(settings, this.certificates)
      this.#withdrawnCas = this.#withdrawnCas.union(casOf(before)).difference(casOf(now))
      before = now
      onWithdrawn()
    })
    const onWithdrawn = () => {
      const signingKeys = [...this.#validators.values()].flatMap(({ withdrawnKeys }) => withdrawnKeys)
      const keyIds = [...signingKeys, ...this.#withdrawnCas]
      this.thread.sessions.withdrawKeys(keyIds)
      this.#onKeysWithdrawn(keyIds)
    }
    for (const [listener, { sasl }] of Object.entries(settings.security.listeners)) {
      const jwt = sasl?.mechanisms.find(({ name }) => name === 'OAUTHBEARER')?.jwt
      const onProblem = (what: string) =>
        clientLog.writeSeldom(`keys of ${listener}`, 'error', () => ({ listener }), what)
      if (jwt) this.#validators.set(listener, new JwtValidator(jwt, env.clock, { onProblem, onWithdrawn }))
    }
    const started = this.#started.promise
    const none = new SecurityImage()
    this.thread = threadSecurity({
      ...options,
      metadata: () => this.#plane?.image.security ?? none,
      isCurrent: () => this.#plane?.isCurrent === true,
      loginMetadata: async () => (await started).loginMetadata,
      verifyJwt: this.verifyJwt,
      ownDecoyKey: this.ownDecoyKey,
    })
  }

  get toControllers(): ClientSecurity {
    return this.#toControllers
  }

  verifyJwt = (listenerName: string, token: string): Promise<JwtVerdict> =>
    this.#validators.get(listenerName)!.verify(token)

  /** The listener gets all withdrawn signing keys and CAs, after each change. */
  onKeysWithdrawn(listener: (keyIds: readonly string[]) => void): void {
    this.#onKeysWithdrawn = listener
  }

  /** The control plane has started. */
  async follow(plane: Plane): Promise<void> {
    const { settings, env } = this.options
    this.#plane = plane
    this.thread.sessions.follow(plane.image)
    this.#started.resolve(plane)
    await this.certificates.follow(plane.image)
    // A provider that is down is logged now, and does not stop the node.
    for (const validator of this.#validators.values()) void validator.follow()
    if (this.thread.tokens === null) return
    const sweep = async () => {
      if (!plane.isActive) return
      // If the term ends first, the next controller sweeps.
      const removed = await plane.submit('remove-expired-tokens', { wallMs: env.clock.wallMs() }).catch(() => [])
      this.thread.audit.tokensChanged(null, removed, {}, 'expired delegation tokens are removed')
    }
    this.#sweeping = setInterval(
      sweep,
      Math.min(settings['delegation.token.expiry.check.interval.ms'], TIMER_MS_MAX),
    ).unref()
  }

  close(): void {
    clearInterval(this.#sweeping)
    for (const validator of this.#validators.values()) validator.close()
    this.certificates.close()
  }
}

function casOf({ listeners }: NodeTls): Set<string> {
  return new Set(Object.entries(listeners).flatMap(([name, { ca }]) => caIdsOf(ca).map((id) => listenerCa(name, id))))
}

/** Returns the identity with which the node connects to controllers. */
export function controllerSecurity(settings: Settings, certificates: Certificates): ClientSecurity {
  const { tls, login } = settings.security.toControllers
  const options = certificates.current.toControllers
  return { tls: options && { ...options, checksHostName: tls!.checksHostName }, login }
}
