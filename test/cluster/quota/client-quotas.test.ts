import { expect, test, vi } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { QuotaKey } from '../../../src/base/model/quota.ts'
import { SecurityImage } from '../../../src/cluster/metadata/security.ts'
import { createBudgetsMemory } from '../../../src/cluster/quota/budgets.ts'
import { ClientQuotas } from '../../../src/cluster/quota/client-quotas.ts'

const { Produce, Fetch, Request, Mutation, Connection } = QuotaKey
const { settings } = loadSettings({ overrides: [] })
const callerOf = (user: string, clientId: string) => ({
  principal: `User:${user}`,
  clientId,
  clientHost: '/::1',
  listenerName: 'X',
})
const alice = callerOf('alice', 'shop')

function node() {
  const image = new SecurityImage()
  const memory = createBudgetsMemory()
  const time = { ms: 1_800_000_000_000 }
  const thread = () =>
    new ClientQuotas(
      settings,
      () => image,
      memory,
      { wallMs: () => time.ms },
      ({ principal }) => principal === 'User:node',
    )
  const set = (names: Record<string, string | null>, key: string, value: number | null) => {
    const entity = Object.entries(names).map(([entityType, entityName]) => ({ entityType, entityName }))
    image.apply({ type: 'ClientQuotaRecord', entity, key, value: value ?? 0, remove: value === null })
  }
  return { quotas: thread(), image, thread, set, time }
}

test("the first entity in Kafka's order applies, for each key by itself", () => {
  const { quotas, set } = node()
  const entities: Record<string, string | null>[] = [
    { user: 'alice', 'client-id': 'shop' },
    { 'client-id': null, user: 'alice' },
    { user: 'alice' },
    { user: null, 'client-id': 'shop' },
    { user: null, 'client-id': null },
    { user: null },
    { 'client-id': 'shop' },
    { 'client-id': null },
  ]
  for (const [i, entity] of entities.entries()) set(entity, Produce, i + 1)
  set({ user: null }, Fetch, 77)
  for (const [i, entity] of entities.entries()) {
    expect([quotas.burstOf(alice, Produce), quotas.burstOf(alice, Fetch)]).toEqual([10 * (i + 1), 770])
    set(entity, Produce, null)
  }
  expect(quotas.burstOf(alice, Produce)).toBe(Number.POSITIVE_INFINITY)
})

test("a fresh client has ten seconds at once, and then pauses by Kafka's formula", () => {
  const { quotas, set } = node()
  set({ user: 'alice' }, Produce, 1000)
  expect([quotas.charge(alice, Produce, 10_000), quotas.charge(alice, Produce, 2500)]).toEqual([0, 2500])
  expect([quotas.throttleTimeMs(alice, 0), quotas.throttleTimeMs(alice, 1)]).toEqual([2500, 0])
})

test("a user's budget is one for all its client ids and all threads; a default gives each name its own, the empty one too", () => {
  const { quotas, thread, set } = node()
  set({ user: 'alice' }, Produce, 1000)
  set({ 'client-id': null }, Produce, 1000)
  for (const caller of [alice, callerOf('bob', '')]) quotas.charge(caller, Produce, 11_000)
  const pauses = [callerOf('alice', 'other'), callerOf('eve', ''), callerOf('bob', 'x')].map((each) =>
    thread().charge(each, Produce, 0),
  )
  expect(pauses).toEqual([1000, 1000, 0])
})

test.each([16_000, 1_000_000])(
  'a greedy client with requests of %i bytes gets its rate over a minute, within 2 per cent',
  (bytes) => {
    const { quotas, set, time } = node()
    set({ user: 'alice' }, Produce, 5e6)
    let total = 0
    for (const endMs = time.ms + 60_000; time.ms < endMs; total += bytes)
      time.ms += 0.1 + quotas.charge(alice, Produce, bytes)
    expect(Math.abs(total / 60 / 5e6 - 1)).toBeLessThan(0.02)
  },
)

test('a client just below its quota is never paused', () => {
  const { quotas, set, time } = node()
  set({ user: 'alice' }, Fetch, 1000)
  for (let i = 0; i < 3000; i++, time.ms += 100) expect(quotas.charge(alice, Fetch, 95)).toBe(0)
})

test('request time: 100 is one thread, and a pause is a second at most', () => {
  const { quotas, set } = node()
  set({ user: 'alice' }, Request, 10)
  expect([
    quotas.charge(alice, Request, 1000),
    quotas.charge(alice, Request, 50),
    quotas.charge(alice, Request, 1e6),
  ]).toEqual([0, 500, 1000])
})

test('mutations have a bucket of eleven seconds that may go below zero, and refills at once', () => {
  const { quotas, set, time } = node()
  set({ user: 'alice' }, Mutation, 2)
  expect(quotas.charge(alice, Mutation, 30)).toBe(4000)
  time.ms += 3000
  expect(quotas.throttleTimeMs(alice, 19)).toBe(1000)
})

test('an address has its own rate or the default, in whichever form it is written', () => {
  const { quotas, set } = node()
  set({ ip: '::1' }, Connection, 1)
  set({ ip: null }, Connection, 2)
  expect([
    quotas.chargeAddress('0:0:0:0:0:0:0:1', 12),
    quotas.chargeAddress('10.0.0.7', 22),
    quotas.chargeAddress('10.0.0.8', 20),
  ]).toEqual([2000, 1000, 0])
})

test('an address keeps its quota when that of another spelling is removed', () => {
  const { quotas, set } = node()
  set({ ip: '::1' }, Connection, 1)
  set({ ip: '0:0:0:0:0:0:0:1' }, Connection, 100)
  set({ ip: '0:0:0:0:0:0:0:1' }, Connection, null)
  expect(quotas.chargeAddress('::1', 12)).toBe(2000)
  set({ user: 'alice' }, Produce, 1000)
  set({ ip: '::1' }, Connection, null)
  expect(quotas.chargeAddress('::1', 12)).toBe(0)
})

test('a change of one quota has no other quota read', () => {
  const { quotas, image, set } = node()
  set({ user: 'bob' }, Produce, 1000)
  const [ofBob] = image.quotas.values()
  const reads = vi.spyOn(ofBob!.values, 'get')
  set({ user: 'alice' }, Produce, 1000)
  expect([quotas.charge(alice, Produce, 15_000), quotas.chargeAddress('::1', 1)]).toEqual([5000, 0])
  expect(reads).not.toHaveBeenCalled()
})

test('30,000 invented client ids do not erase a debt, and neither does a clock that goes back keep it for ever', () => {
  const { quotas, set, time } = node()
  set({ 'client-id': null }, Produce, 1000)
  quotas.charge(alice, Produce, 15_000)
  for (let i = 0; i < 30_000; i++) quotas.charge(callerOf('alice', `${i}`), Produce, 100)
  time.ms -= 3_600_000
  expect(quotas.charge(alice, Produce, 0)).toBe(5000)
  time.ms += 15_000
  expect(quotas.charge(alice, Produce, 0)).toBe(0)
})

test.each([Produce, Fetch, Request, Mutation])(
  'a lower %s makes no debt of what was allowed, and applies at once',
  (key) => {
    const { quotas, set } = node()
    set({ user: 'alice' }, key, 1e7)
    expect(quotas.charge(alice, key, 0.9 * quotas.burstOf(alice, key))).toBe(0)
    set({ user: 'alice' }, key, 1000)
    expect(quotas.charge(alice, key, 0)).toBe(0)
    expect(quotas.charge(alice, key, 0.2 * quotas.burstOf(alice, key))).toBeGreaterThan(900)
  },
)

test('a pause stays as long under a lower quota, and shrinks under a higher one', () => {
  const { quotas, set } = node()
  set({ user: 'alice' }, Produce, 8000)
  expect(quotas.charge(alice, Produce, 240_000)).toBe(20_000)
  const pauses = [1000, 2000, 4000].map((rate) => {
    set({ user: 'alice' }, Produce, rate)
    return quotas.charge(alice, Produce, 0)
  })
  expect(pauses).toEqual([20_000, 5000, 0])
})

test("only a node's shared connections have no quota", () => {
  const { quotas, set } = node()
  set({ user: null }, Produce, 1)
  const isLimited = (user: string, clientId: string) =>
    Number.isFinite(quotas.burstOf(callerOf(user, clientId), Produce))
  for (const clientId of ['broker-1-shard-0', 'millrace-schema-registry'])
    expect([isLimited('node', clientId), isLimited('alice', clientId)]).toEqual([false, true])
  expect(isLimited('node', 'millrace-console')).toBe(true)
})
