// Keeps a node's certificates, and renews them when their files or their stored settings change. A store that is
// refused leaves the one before it in use.
//
// Owner: the control thread. The files are polled, since a watch misses a swapped symbolic link and network file
// systems.

import { stat } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import type { TlsSettings } from '../../../base/config/security/security-settings.ts'
import { listenerOfStoreSetting, withStoredStores } from '../../../base/config/security/stored-stores.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { TlsOptions } from '../../../base/native/tls-contract.ts'
import type { Log } from '../../../base/observe/log.ts'
import { loadTlsOptions } from '../../../base/tls/options.ts'
import { validateDates, validateRenewal, validityOf } from '../../../base/tls/renewal.ts'
import { describeStore } from '../../../base/tls/stores.ts'
import { RESOURCE_BROKER } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { StoreCheck } from '../../api/broker-config.ts'
import { peerRefusalOf, type Sides } from './peer-refusal.ts'

/** Plain data with private keys. Options that have not changed stay the same object. */
export interface NodeTls {
  readonly listeners: Readonly<Record<string, TlsOptions>>
  readonly toBrokers: TlsOptions | null
  readonly toControllers: TlsOptions | null
  readonly http: TlsOptions | null
}

interface Stores {
  /** The name of the listener, or `HTTP_PORT`. */
  readonly name: string
  readonly settings: Sides<TlsSettings>
  options: Sides<TlsOptions>
  /** The state of the files when they were last read. It is null if they must be read again. */
  stamp: string | null
  /** The last refusal that was logged. */
  refusal: string | null
  /** The last options that passed their trials. So what a request has validated takes effect before its response. */
  tried?: Sides<TlsOptions>
}

type StoredSettings = ReadonlyMap<string, string>

/** Listeners have upper-case names. */
const HTTP_PORT = 'http'
const POLL_MS = 1000

export class Certificates implements StoreCheck {
  current: NodeTls
  readonly #settings: Settings
  readonly #clock: Clock
  readonly #log: Log
  readonly #stores: readonly Stores[]
  readonly #listeners: ((tls: NodeTls) => void)[] = []
  #stored: StoredSettings = new Map()
  /** Renewals take turns, so that an older one never overtakes a newer. */
  #renewing = Promise.resolve()
  #isClosed = false

  /**
   * Loads all stores, or throws. An expired certificate is only logged, so that a restart is no worse than running on.
   */
  constructor(settings: Settings, clock: Clock, log: Log) {
    this.#settings = settings
    this.#clock = clock
    this.#log = log
    this.#stores = Array.from(sidesByName(settings), ([name, sides]) => {
      return { name, settings: sides, options: load(name, sides, this.#stored), stamp: null, refusal: null }
    })
    for (const { name, settings: sides, options } of this.#stores) {
      const problem = chainOf(options) && validateDates(chainOf(options), clock.wallMs())
      if (problem)
        log.error({ listener: name }, `${describeKeystore(name, sides, this.#stored)} ${problem}: peers will refuse it`)
    }
    this.current = this.#assemble()
    if (this.#stores.length > 0) void this.#poll()
  }

  onRenewed(listener: (tls: NodeTls) => void): void {
    this.#listeners.push(listener)
  }

  /** Applies this node's stored settings. It is cheap while they stay the same. */
  follow({ configs }: MetadataImage): Promise<void> {
    if (this.#stores.length === 0) return this.#renewing
    const all = configs.of(RESOURCE_BROKER, `${this.#settings['node.id']}`) ?? new Map<string, string>()
    const stored = new Map([...all].filter(([key]) => listenerOfStoreSetting(key) !== null))
    const changedKeys = [...stored.keys(), ...this.#stored.keys()].filter(
      (key) => stored.get(key) !== this.#stored.get(key),
    )
    const changed = changedKeys.map(listenerOfStoreSetting)
    this.#stored = stored
    // After a start, these settings replace stores that the other nodes may have left long ago.
    for (const stores of this.#stores) if (changed.includes(stores.name.toLowerCase())) this.#renewInTurn(stores, false)
    return this.#renewing
  }

  async validate(stored: StoredSettings, changedKeys: readonly string[]): Promise<string | null> {
    for (const listener of new Set(changedKeys.map(listenerOfStoreSetting))) {
      const stores = this.#stores.filter(({ name }) => name.toLowerCase() === listener)
      const isSet = changedKeys.some((key) => stored.has(key) && listenerOfStoreSetting(key) === listener)
      if (stores.length === 0 && isSet) return `this node has no listener ${listener} with TLS`
      try {
        for (const each of stores) await this.#judge(each, stored, load(each.name, each.settings, stored), true)
      } catch (error) {
        return (error as Error).message
      }
    }
    return null
  }

  async reload(): Promise<void> {
    for (const stores of this.#stores) await this.#renewInTurn(stores, true)
  }

  /** Returns when the certificate of each listener expires. That of the HTTP port is under `http`. */
  expiries(): { listener: string; wallMs: number }[] {
    return this.#stores
      .filter(({ options }) => chainOf(options) !== '')
      .map(({ name, options }) => ({ listener: name, wallMs: validityOf(chainOf(options)).untilMs }))
  }

  close(): void {
    this.#isClosed = true
  }

  async #poll(): Promise<void> {
    for (await this.#clock.sleep(POLL_MS); !this.#isClosed; await this.#clock.sleep(POLL_MS)) {
      for (const stores of this.#stores) {
        // The stamp is taken before the files are read, so a write in between is seen by the next round.
        const stamp = await stampOf(stores, this.#stored)
        if (this.#isClosed || stamp === stores.stamp) continue
        stores.stamp = stamp
        await this.#renewInTurn(stores, true)
      }
    }
  }

  #renewInTurn(stores: Stores, isAheadOfPeers: boolean): Promise<void> {
    this.#renewing = this.#renewing.then(() => this.#renew(stores, isAheadOfPeers))
    return this.#renewing
  }

  async #renew(stores: Stores, isAheadOfPeers: boolean): Promise<void> {
    const { name, settings } = stores
    let options: Sides<TlsOptions>
    try {
      options = load(name, settings, this.#stored)
      // A certificate from a clock that is ahead becomes valid without a change of its file.
      if (chainOf(options) !== '' && validityOf(chainOf(options)).fromMs > this.#clock.wallMs()) stores.stamp = null
      await this.#judge(stores, this.#stored, options, isAheadOfPeers)
    } catch (error) {
      const { message } = error as Error
      if (message !== stores.refusal)
        this.#log.error({ listener: name }, `${message}. The certificates before it stay in use`)
      stores.refusal = message
      return
    }
    stores.refusal = null
    if (this.#isClosed || isDeepStrictEqual(options, stores.options)) return
    stores.options = options
    this.current = this.#assemble()
    this.#log.info({ listener: name }, `the certificates of ${name} are renewed for new connections`)
    for (const listener of this.#listeners) listener(this.current)
  }

  /** Rejects if the options must not replace those in use. */
  async #judge(
    stores: Stores,
    stored: StoredSettings,
    renewed: Sides<TlsOptions>,
    isAheadOfPeers: boolean,
  ): Promise<void> {
    const { name, settings, options } = stores
    const before = chainOf(options)
    const after = chainOf(renewed)
    const isNew = after !== before && after !== ''
    const problem = isNew ? validateRenewal(before || after, after, this.#clock.wallMs(), this.#settings) : null
    if (problem !== null) throw new Error(`${describeKeystore(name, settings, stored)} ${problem}`)
    if (isDeepStrictEqual(renewed, options) || isDeepStrictEqual(renewed, stores.tried)) return
    const refusal = await peerRefusalOf(
      { listener: name, before: options, after: renewed, isAheadOfPeers },
      this.#settings,
    )
    if (refusal !== null) throw new Error(refusal)
    stores.tried = renewed
  }

  #assemble(): NodeTls {
    const {
      security,
      'inter.broker.listener.name': toBrokers,
      'controller.listener.names': [toControllers],
    } = this.#settings
    const optionsOf = (name: string | undefined) => this.#stores.find((stores) => stores.name === name)?.options
    const served = this.#stores.filter(({ name, options }) => name !== HTTP_PORT && options.server !== null)
    return {
      listeners: Object.fromEntries(served.map(({ name, options }) => [name, options.server!])),
      toBrokers: security.toBrokers.tls && optionsOf(toBrokers)!.client,
      toControllers: security.toControllers.tls && optionsOf(toControllers)!.client,
      http: optionsOf(HTTP_PORT)?.server ?? null,
    }
  }
}

function sidesByName({ security, ...settings }: Settings): Map<string, Sides<TlsSettings>> {
  const byName = new Map<string, Sides<TlsSettings>>()
  const add = (name: string, side: 'server' | 'client', tls: TlsSettings | null) => {
    if (tls !== null) byName.set(name, { server: null, client: null, ...byName.get(name), [side]: tls })
  }
  for (const [name, { tls }] of Object.entries(security.listeners)) add(name, 'server', tls)
  add(HTTP_PORT, 'server', security.http)
  add(settings['inter.broker.listener.name'], 'client', security.toBrokers.tls)
  add(settings['controller.listener.names'][0]!, 'client', security.toControllers.tls)
  return byName
}

function load(name: string, settings: Sides<TlsSettings>, stored: StoredSettings): Sides<TlsOptions> {
  const loadSide = (side: 'server' | 'client') =>
    settings[side] && loadTlsOptions(withStoredStores(settings[side], name, stored), side)
  return { server: loadSide('server'), client: loadSide('client') }
}

/** Both sides have the same keystore. A node that only connects may have none, and then the chain is empty. */
function chainOf({ server, client }: Sides<TlsOptions>): string {
  return (server ?? client)!.cert
}

function describeKeystore(name: string, { server, client }: Sides<TlsSettings>, stored: StoredSettings): string {
  return describeStore(withStoredStores((server ?? client)!, name, stored).keystore!)
}

async function stampOf({ name, settings }: Stores, stored: StoredSettings): Promise<string> {
  const storedPaths = [...stored].filter(
    ([key]) => key.endsWith('.location') && listenerOfStoreSetting(key) === name.toLowerCase(),
  )
  const ownPaths = [settings.server, settings.client].flatMap((tls) =>
    [tls?.keystore?.location ?? [], tls?.truststore?.location ?? []].flat(),
  )
  const paths = new Set([...ownPaths, ...storedPaths.map(([, path]) => path.trim())])
  const stamps = Array.from(paths, (path) =>
    stat(path).then(
      ({ ino, size, mtimeMs, ctimeMs }) => `${ino} ${size} ${mtimeMs} ${ctimeMs}`,
      () => 'unreadable',
    ),
  )
  return (await Promise.all(stamps)).join()
}
