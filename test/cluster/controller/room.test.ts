// Users cannot make the metadata grow beyond its limits, and can always make it smaller.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { HIDDEN_BROKER } from '../../../src/base/wire/metadata-record.ts'
import type { ApiError, ConfigChange } from '../../../src/cluster/controller/commands.ts'
import { MetadataSizes } from '../../../src/cluster/controller/limits/metadata-sizes.ts'
import { Room } from '../../../src/cluster/controller/limits/room.ts'
import { RESOURCE_BROKER } from '../../../src/cluster/metadata/configs.ts'
import { aclOf } from '../../kit/security.ts'
import { uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

const LIMITS = { topicsMax: 3, partitionsMax: 10, bytesMax: 2500 }
/** Two entries with this text fit, and three do not. */
const LONG = 'x'.repeat(1000)
const FULL = ErrorCode.PolicyViolation
const HOW = { isWhole: false, validateOnly: false }

const codesOf = (results: readonly { error: ApiError | null }[]) => results.map(({ error }) => error?.code ?? 0)

function cluster() {
  const play = new ClusterPlay({ limits: LIMITS })
  play.join(1)
  let lastId = 0
  const create = (partitionCounts: Record<string, number>, configs: { name: string; value: string }[] = []) => {
    const topics = Object.entries(partitionCounts).map(([name, partitionCount]) => {
      return { name, topicId: uuid(++lastId), partitionCount, replicationFactor: 1, assignments: [], configs }
    })
    return play.do('create-topics', { topics, validateOnly: false }).result
  }
  const remove = (name: string) => play.do('delete-topics', { topics: [{ name, topicId: null }] })
  /** The sizes that were kept up must equal those that a new controller finds. */
  const expectExactSizes = () => {
    const nonzero = (sizes: ReadonlyMap<string, number>) => Object.fromEntries([...sizes].filter(([, bytes]) => bytes))
    expect(nonzero(play.controller.sizes.current())).toEqual(nonzero(new MetadataSizes(play.committed).current()))
  }
  return { play, create, remove, expectExactSizes }
}

test('topics and partitions count across requests and within one, and internal topics are exempt', () => {
  const { play, create, remove } = cluster()
  const grow = (name: string, count: number) =>
    play.do('create-partitions', { topics: [{ name, count, assignments: null }], validateOnly: false }).result
  expect(codesOf(create({ a: 6, b: 5, c: 2 }))).toEqual([0, FULL, 0])
  expect(grow('a', 9)[0]!.error?.message).toBe(
    'The cluster would have more than 10 partitions. Delete some, or raise millrace.metadata.partitions.max on the controllers.',
  )
  expect(codesOf([...grow('a', 7), ...create({ d: 1 })])).toEqual([0, 0])
  expect(create({ e: 1 })[0]!.error?.message).toContain('more than 3 topics')
  expect(codesOf(create({ __consumer_offsets: 2 }))).toEqual([0])
  remove('a')
  remove('c')
  expect(codesOf(create({ e: 1 }))).toEqual([0])
})

test("a topic's configs take room until the topic is deleted", () => {
  const { create, remove, expectExactSizes } = cluster()
  const configs = [{ name: 'retention.ms', value: '1'.padEnd(1000) }]
  expect(codesOf(create({ a: 1, b: 1, c: 1 }, configs))).toEqual([0, 0, FULL])
  remove('a')
  expect(codesOf(create({ c: 1 }, configs))).toEqual([0])
  expectExactSizes()
})

test('a kind that is full takes changes that add nothing, and leaves the other kinds their room', () => {
  const { play, create, expectExactSizes } = cluster()
  const alter = (names: string[], operation: ConfigChange['operation'], value: string) => {
    const subscriptions = names.map((name) => ({ name, changes: [{ name: 'metrics', operation, value }] }))
    return codesOf(play.do('alter-subscriptions', { subscriptions, ...HOW }).result)
  }
  expect(alter(['a', 'b', 'c'], 'set', LONG)).toEqual([0, 0, FULL])
  expect(alter(['a'], 'append', `${LONG}y`)).toEqual([FULL])
  expect(alter(['a'], 'set', LONG.replace('x', 'y'))).toEqual([0])
  expect(codesOf(create({ t: 1 }, [{ name: 'retention.ms', value: '1'.padEnd(1000) }]))).toEqual([0])
  play.failOver()
  expect(alter(['c'], 'set', LONG)).toEqual([FULL])
  expect([...alter(['a'], 'delete', ''), ...alter(['c'], 'set', LONG)]).toEqual([0, 0])
  expectExactSizes()
})

test('the ACLs of a request are stored together or not at all', () => {
  const { play, expectExactSizes } = cluster()
  const acls = [1, 2, 3].map((id) => ({ ...aclOf(`${id}`, 3, 2, LONG), id: uuid(id) }))
  const create = (some: typeof acls) => play.do('create-acls', { acls: some }).result.map((error) => error?.code ?? 0)
  expect([create(acls), play.committed.security.acls.count]).toEqual([[FULL, FULL, FULL], 0])
  expect(create(acls.slice(1))).toEqual([0, 0])
  const any = { resourceTypeFilter: 1, resourceNameFilter: null, patternTypeFilter: 1, operation: 1, permissionType: 1 }
  play.do('delete-acls', { filters: [{ ...any, principalFilter: 'User:2', hostFilter: null }] })
  expect(create(acls.slice(0, 1))).toEqual([0])
  expectExactSizes()
})

test('users and quotas have their limits', () => {
  const { play, expectExactSizes } = cluster()
  const names = ['a', 'b', 'c'].map((letter) => LONG + letter)
  const key = Uint8Array.of(1)
  const credentials = names.map((name) => {
    return {
      type: 'UserScramCredentialRecord',
      name,
      mechanism: 1,
      iterations: 4096,
      salt: key,
      storedKey: key,
      serverKey: key,
    } as const
  })
  for (const _ of ['new', 'changed'])
    expect(codesOf(play.do('alter-scram-credentials', { changes: credentials }).result)).toEqual([0, 0, FULL])
  play.do('alter-scram-credentials', {
    changes: [{ type: 'RemoveUserScramCredentialRecord', name: names[0]!, mechanism: 1 }],
  })

  const setQuotas = (value: number, remove = false) => {
    const ops = [{ key: 'producer_byte_rate', value, remove }]
    const entries = names.map((entityName) => ({ entity: [{ entityType: 'user', entityName }], ops }))
    return codesOf(play.do('alter-client-quotas', { entries, validateOnly: false }).result)
  }
  for (const value of [1, 2]) expect(setQuotas(value)).toEqual([0, 0, FULL])
  expectExactSizes()
  expect(setQuotas(0, true)).toEqual([0, 0, 0])
  expectExactSizes()
})

test("a feature's hidden state takes none of the room for broker configs", () => {
  const { play } = cluster()
  const room = new Room(play.controller)
  const take = (resourceName: string, name: string) =>
    room.take([{ type: 'ConfigRecord', resourceType: RESOURCE_BROKER, resourceName, name, value: LONG }])?.message
  expect(['a', 'b', 'c'].map((group) => take(HIDDEN_BROKER, `millrace.growth.id.released.${group}`))).toEqual([
    undefined,
    undefined,
    expect.stringContaining('bytes of the state of millrace.growth'),
  ])
  expect([take(HIDDEN_BROKER, 'millrace.mirror.link.a.0'), take('1', 'any')]).toEqual([undefined, undefined])
})
