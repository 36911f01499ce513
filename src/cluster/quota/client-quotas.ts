// Finds the quotas of a caller or an address in the metadata, and charges their budgets. Each thread has one.
//
// A request allocates nothing here: the budgets of a caller are looked up again only after a quota or an ACL has
// changed.
//
// A node's shards and its registry have no quota, because a pause of their connections would hold up every user. What
// they write is charged to the user who has caused it.
import type { Settings } from '../../base/config/settings.ts'
import type { Clock } from '../../base/lib/env.ts'
import { javaAddress } from '../../base/lib/ip-address.ts'
import { type Caller, isSharedClientId } from '../../base/model/caller.ts'
import { EntityType, entityKey, QuotaKey } from '../../base/model/quota.ts'
import type { SecurityImage } from '../metadata/security.ts'
import { Budget, type BudgetShape, Budgets } from './budgets.ts'
import type { ClientQuotaKey, Quotas } from './quotas.ts'

/** The quota that an API has besides the request time, by API key: the produce, the fetches, and changes of topics. */
const API_QUOTAS: ReadonlyMap<number, ClientQuotaKey> = new Map([
  [0, QuotaKey.Produce],
  [1, QuotaKey.Fetch],
  [19, QuotaKey.Mutation],
  [20, QuotaKey.Mutation],
  [37, QuotaKey.Mutation],
  [78, QuotaKey.Fetch],
])
/** request_percentage counts hundredths of a thread, and its budget milliseconds. */
const MS_PER_PERCENT = 10
const PAUSE_MS_MAX = 2 ** 31 - 2

/** How an entity names the user and the client id, in the order in which entities apply. */
type Naming = 'own' | 'default' | 'none'
const PRECEDENCE: readonly (readonly [user: Naming, clientId: Naming])[] = [
  ['own', 'own'],
  ['own', 'default'],
  ['own', 'none'],
  ['default', 'own'],
  ['default', 'default'],
  ['default', 'none'],
  ['none', 'own'],
  ['none', 'default'],
]

type WindowSettings = Pick<Settings, `${'' | 'controller.'}quota.window.${'num' | 'size.seconds'}`>

export class ClientQuotas implements Quotas {
  readonly #metadata: () => SecurityImage
  readonly #budgets: Budgets
  readonly #clock: Pick<Clock, 'wallMs'>
  readonly #isNode: (caller: Caller) => boolean
  readonly #shapes: Readonly<Record<QuotaKey, BudgetShape>>
  #byCaller = new WeakMap<Caller, ReadonlyMap<QuotaKey, Budget>>()
  #version = -1
  #aclsVersion = -1

  constructor(
    settings: WindowSettings,
    metadata: () => SecurityImage,
    memory: SharedArrayBuffer,
    clock: Pick<Clock, 'wallMs'>,
    isNode: (caller: Caller) => boolean,
  ) {
    this.#isNode = isNode
    this.#metadata = metadata
    this.#budgets = new Budgets(memory)
    this.#clock = clock
    const sampleMs = settings['quota.window.size.seconds'] * 1000
    const windowMs = Math.max(1, settings['quota.window.num'] - 1) * sampleMs
    const rate = { capacityMs: windowMs, delayMs: windowMs, overflowMsMax: PAUSE_MS_MAX }
    const mutationsMs =
      settings['controller.quota.window.num'] * settings['controller.quota.window.size.seconds'] * 1000
    this.#shapes = {
      [QuotaKey.Produce]: rate,
      [QuotaKey.Fetch]: rate,
      [QuotaKey.Connection]: rate,
      [QuotaKey.Request]: { ...rate, overflowMsMax: sampleMs },
      [QuotaKey.Mutation]: { ...rate, capacityMs: mutationsMs, delayMs: 0 },
    }
  }

  get isActive(): boolean {
    return this.#metadata().quotas.size > 0
  }

  get version(): number {
    return this.#metadata().quotasVersion
  }

  charge(caller: Caller, key: ClientQuotaKey, amount: number): number {
    const budget = this.#budgetOf(caller, key)
    return budget === undefined ? 0 : this.#budgets.add(budget, amount, this.#clock.wallMs())
  }

  burstOf(caller: Caller, key: ClientQuotaKey): number {
    const budget = this.#budgetOf(caller, key)
    return budget === undefined ? Number.POSITIVE_INFINITY : Math.ceil(budget.perMs * budget.shape.capacityMs)
  }

  throttleTimeMs(caller: Caller, apiKey: number): number {
    if (!this.isActive) return 0
    const key = API_QUOTAS.get(apiKey)
    return Math.max(this.charge(caller, QuotaKey.Request, 0), key === undefined ? 0 : this.charge(caller, key, 0))
  }

  /** Counts connections of an address (KIP-612), and returns the pause that its quota demands now. */
  chargeAddress(address: string, count: number): number {
    if (!this.isActive) return 0
    const name = javaAddress(address)
    const rate = this.#connectionRateOf(name) ?? this.#connectionRateOf('')
    if (rate === undefined) return 0
    return this.#budgets.add(new Budget(name, rate, this.#shapes[QuotaKey.Connection]), count, this.#clock.wallMs())
  }

  /** Among several spellings of the address, the one that was added last counts. */
  #connectionRateOf(address: string): number | undefined {
    let rate: number | undefined
    for (const { values } of this.#metadata().addressQuotas.get(address) ?? [])
      rate = values.get(QuotaKey.Connection) ?? rate
    return rate
  }

  #budgetOf(caller: Caller, key: QuotaKey): Budget | undefined {
    if (!this.isActive) return undefined
    this.#follow()
    return (this.#byCaller.get(caller) ?? this.#findBudgets(caller)).get(key)
  }

  #follow(): void {
    const { quotasVersion, acls } = this.#metadata()
    if (quotasVersion === this.#version && acls.version === this.#aclsVersion) return
    this.#aclsVersion = acls.version
    this.#version = quotasVersion
    this.#byCaller = new WeakMap()
  }

  /**
   * Each key takes the first entity that has it. A default gives every name a budget of its own, the empty client id
   * too.
   */
  #findBudgets(caller: Caller): ReadonlyMap<QuotaKey, Budget> {
    const user = caller.principal.slice(caller.principal.indexOf(':') + 1)
    const budgets = new Map<QuotaKey, Budget>()
    this.#byCaller.set(caller, budgets)
    if (isSharedClientId(caller.clientId) && this.#isNode(caller)) return budgets
    for (const [ofUser, ofClientId] of PRECEDENCE) {
      const entity = [...part(EntityType.User, user, ofUser), ...part(EntityType.ClientId, caller.clientId, ofClientId)]
      const values = this.#metadata().quotas.get(entityKey(entity))?.values ?? []
      for (const [key, value] of values as Iterable<[QuotaKey, number]>) {
        if (budgets.has(key) || !Object.hasOwn(this.#shapes, key)) continue
        const name = JSON.stringify([
          key,
          ofUser === 'none' ? null : user,
          ofClientId === 'none' ? null : caller.clientId,
        ])
        budgets.set(key, new Budget(name, key === QuotaKey.Request ? value * MS_PER_PERCENT : value, this.#shapes[key]))
      }
    }
    return budgets
  }
}

function part(entityType: string, name: string, naming: Naming) {
  return naming === 'none' ? [] : [{ entityType, entityName: naming === 'own' ? name : null }]
}
