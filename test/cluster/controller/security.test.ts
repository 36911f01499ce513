// The controller's rules for ACLs, SCRAM credentials and quotas, and how their records travel in copies and snapshots.
import { expect, test } from 'vitest'
import { withoutSecrets } from '../../../src/apps/cli/offline/hidden-secrets.ts'
import {
  type Acl,
  type AclFilter,
  ANY,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../src/base/model/acl.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { passwordIdOf } from '../../../src/base/model/scram.ts'
import { exactFilter } from '../../../src/client/admin/acls.ts'
import type { CommandOf, CommandType } from '../../../src/cluster/controller/commands.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import { logOut } from '../../../src/cluster/controller/security/delegation-tokens.ts'
import { decoyKeyOf } from '../../../src/cluster/metadata/decoy-key.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { isLoggedOut, LOGOUTS_KEPT_MAX } from '../../../src/cluster/metadata/logouts.ts'
import { loadSnapshot } from '../../../src/cluster/metadata/snapshot-difference.ts'
import { readPrincipal, wrapRequest } from '../../../src/server/api/envelope.ts'
import { aclOf } from '../../kit/security.ts'
import { uuid } from '../metadata/records.ts'

const { Topic, Cluster } = ResourceType
const EVERY_ACL: AclFilter = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
}

function controller() {
  const settings = {
    partitionCountDefault: 1,
    replicationFactorDefault: 1,
    deleteTopicEnable: true,
    partitionsPerCommandMax: 10,
  }
  const machine = new Controller(settings, 1, new MetadataImage().copy(), 0, 0)
  const run = <Type extends CommandType>(type: Type, command: CommandOf<Type>) => machine.execute(type, command, 0)
  let ids = 0
  const create = (...acls: Acl[]) => run('create-acls', { acls: acls.map((acl) => ({ ...acl, id: uuid(++ids) })) })
  return { image: machine.image, run, create }
}

const credential = (name: string, change = {}) => {
  const salt = Uint8Array.of(1)
  const storedKey = Uint8Array.of(2)
  const serverKey = Uint8Array.of(3)
  return {
    type: 'UserScramCredentialRecord',
    name,
    mechanism: 1,
    salt,
    storedKey,
    serverKey,
    iterations: 4096,
    ...change,
  } as const
}
const token = (tokenId: string, expirationTimestamp: number) => {
  const times = { issueTimestamp: 0, maxTimestamp: 900, expirationTimestamp }
  return {
    type: 'DelegationTokenRecord',
    owner: 'User:a',
    requester: 'User:a',
    renewers: [] as string[],
    ...times,
    tokenId,
  } as const
}
const quota = (names: [string, string | null][], key: string, value: number | null) => ({
  entity: names.map(([entityType, entityName]) => ({ entityType, entityName })),
  ops: [{ key, value: value ?? 0, remove: value === null }],
})

test('creating an ACL twice is one record', () => {
  const { create } = controller()
  const acl = aclOf('alice', Operation.Read, Topic, 'orders')
  expect(create(acl, acl)).toMatchObject({ records: [acl], result: [null, null] })
  expect(create(acl)).toEqual({ records: [], result: [null] })
})

test('an invalid ACL fails alone, and empty requests change nothing', () => {
  const { create, run } = controller()
  const good = aclOf('alice', Operation.Read, Topic, 'orders')
  const changes = [
    { resourceType: Cluster },
    { resourceName: '' },
    { patternType: PatternType.Match },
    { operation: ANY },
    { operation: 99 },
    { permissionType: ANY },
    { principal: 'alice' },
  ]
  const { records, result } = create(...changes.map((change) => ({ ...good, ...change })), good)
  expect([records.length, result.map((error) => error?.code)]).toEqual([
    1,
    [...changes.map(() => ErrorCode.InvalidRequest), undefined],
  ])
  expect([create().records, run('delete-acls', { filters: [] }).records]).toEqual([[], []])
  expect(
    run('alter-client-quotas', { entries: [{ entity: [], ops: [] }], validateOnly: false }).result[0]!.error?.code,
  ).toBe(ErrorCode.InvalidRequest)
})

test.each([
  [PatternType.Match, ['orders', '*', 'ord']],
  [PatternType.Literal, ['orders']],
  [ANY, ['orders']],
  [PatternType.Prefixed, []],
])('a filter of pattern type %i for "orders" deletes %j', (patternTypeFilter, names) => {
  const { create, run } = controller()
  const read = (name: string, patternType: number) => aclOf('alice', Operation.Read, Topic, name, { patternType })
  create(read('orders', 3), read('*', 3), read('ord', 4), read('ord', 3), read('orders-old', 4))
  const filter = { ...EVERY_ACL, resourceNameFilter: 'orders', patternTypeFilter }
  const { records, result } = run('delete-acls', { filters: [filter, filter] })
  expect([records.length, result[1]!.acls.map(({ resourceName }) => resourceName)]).toEqual([names.length, names])
})

test('SCRAM credentials: iterations, a user twice, and deleting nothing', () => {
  const { run, image } = controller()
  const changes = [
    credential('good'),
    credential('few', { iterations: 4095 }),
    credential('many', { iterations: 16_385 }),
    credential(''),
    credential('odd', { mechanism: 3 }),
    credential('twice'),
    credential('twice', { mechanism: 2 }),
    { type: 'RemoveUserScramCredentialRecord', name: 'nobody', mechanism: 1 } as const,
  ]
  const {
    UnacceptableCredential: unacceptable,
    UnsupportedSaslMechanism,
    DuplicateResource,
    ResourceNotFound,
  } = ErrorCode
  const codes = run('alter-scram-credentials', { changes }).result.map(({ error }) => error?.code)
  expect(codes).toEqual([
    undefined,
    unacceptable,
    unacceptable,
    unacceptable,
    UnsupportedSaslMechanism,
    DuplicateResource,
    ResourceNotFound,
  ])
  expect([...image.security.users.keys()]).toEqual(['good'])
})

test('a quota must be positive, of its entity, and whole where it counts bytes', () => {
  const { run } = controller()
  const wrong = [
    ...[0, -1, 0.5, Number.NaN, Number.POSITIVE_INFINITY].map((value, i) =>
      quota([['user', `${i}`]], 'producer_byte_rate', value),
    ),
    quota([['user', 'a']], 'connection_creation_rate', 1),
    quota([['ip', 'example']], 'connection_creation_rate', 1),
    quota(
      [
        ['ip', null],
        ['user', 'a'],
      ],
      'connection_creation_rate',
      1,
    ),
    quota([['user', '']], 'request_percentage', 1),
    quota([['tenant', 'a']], 'request_percentage', 1),
  ]
  const right = quota([['user', null]], 'request_percentage', 0.5)
  expect(run('alter-client-quotas', { entries: [right], validateOnly: true }).records).toEqual([])
  const { records, result } = run('alter-client-quotas', { entries: [...wrong, right], validateOnly: false })
  expect([records.length, result.map(({ error }) => error?.code)]).toEqual([
    1,
    [...wrong.map(() => ErrorCode.InvalidRequest), undefined],
  ])
})

test('a snapshot has only what holds, and brings an outdated image to the same state in one batch', () => {
  const { image, create, run } = controller()
  create(aclOf('alice', Operation.Read, Topic, 'old'))
  run('alter-scram-credentials', { changes: [credential('old'), credential('changed')] })
  run('alter-client-quotas', { entries: [quota([['user', 'old']], 'request_percentage', 5)], validateOnly: false })
  for (const each of [token('old', 100), token('new', 500)]) run('create-token', { token: each })
  const outdated = new MetadataImage()
  outdated.begin(structuredClone(image.copy()))

  run('delete-acls', { filters: [EVERY_ACL] })
  create(
    aclOf('*', Operation.Read, Topic, 'new'),
    aclOf('eve', Operation.Read, Topic, 'new', { permissionType: Permission.Deny }),
  )
  run('alter-scram-credentials', {
    changes: [
      { type: 'RemoveUserScramCredentialRecord', name: 'old', mechanism: 1 },
      credential('changed', { iterations: 8192 }),
    ],
  })
  run('alter-client-quotas', {
    entries: [quota([['user', 'old']], 'request_percentage', null), quota([['user', 'new']], 'request_percentage', 7)],
    validateOnly: false,
  })
  run('remove-expired-tokens', { wallMs: 200 })
  const records = [...imageRecords(image)]
  expect(records).toHaveLength(5)

  const batches = [...loadSnapshot(outdated, { offset: image.offset, epoch: 1, records, outline: records })]
  expect([batches.length, [...imageRecords(outdated)]]).toEqual([1, records])
})

test('one request removes 10,000 ACLs by their exact filters, also of one resource', () => {
  const { image, create, run } = controller()
  const acls = Array.from({ length: 10_000 }, (_, i) => aclOf(`user-${i}`, Operation.Read, Topic, 'orders'))
  const kept = aclOf('user-0', Operation.Write, Topic, 'orders')
  create(...acls)
  create(kept)
  run('delete-acls', { filters: acls.map(exactFilter) })
  expect([...image.security.acls.all()]).toMatchObject([kept])
})

test.each([
  [2000, []],
  [65, ['User:'.padEnd(8000, 'x')]],
])('an owner with %i tokens gets no more, and others still do', (count, renewers) => {
  const { run } = controller()
  const create = (id: number, owner: string) =>
    run('create-token', { token: { ...token(`${id}`, 100), owner, renewers } }).result
  const results = Array.from({ length: count + 1 }, (_, id) => create(id, 'User:a'))
  expect([results.indexOf(ErrorCode.PolicyViolation), create(-1, 'User:b')]).toEqual([count, ErrorCode.None])
})

test("a user's last credential takes along the tokens that the user owns or has created", () => {
  const { image, run } = controller()
  for (const mechanism of [1, 2]) run('alter-scram-credentials', { changes: [credential('a', { mechanism })] })
  for (const id of ['aa', 'ab', 'ba', 'bb'])
    run('create-token', { token: { ...token(id, 100), owner: `User:${id[0]}`, requester: `User:${id[1]}` } })
  const left = [1, 2].map((mechanism) => {
    run('alter-scram-credentials', { changes: [{ type: 'RemoveUserScramCredentialRecord', name: 'a', mechanism }] })
    return [...image.security.tokens.keys()].join()
  })
  expect(left).toEqual(['aa,ab,ba,bb', 'bb'])
})

test('the decoy key never changes and is hidden in dumps, and decoys follow the iterations of users', () => {
  const { image, run } = controller()
  for (const key of ['first', 'second']) run('ensure-decoy-key', { key })
  expect([decoyKeyOf(image), [...imageRecords(image)].map(withoutSecrets)]).toMatchObject([
    'first',
    [{ value: '(hidden)' }],
  ])
  for (const iterations of [4096, 8192]) {
    run('alter-scram-credentials', { changes: ['a', 'b'].map((name) => credential(name, { iterations })) })
    expect([image.security.iterationsOf(1), image.security.iterationsOf(2)]).toEqual([[iterations], []])
  }
})

test.each([
  [31, '10.0.0.0/8', ErrorCode.UnsupportedVersion],
  [32, '10.0.0.0/8', undefined],
  [32, '10.0.0.0/33', ErrorCode.InvalidRequest],
  [32, '10.*', ErrorCode.InvalidRequest],
  [32, '', ErrorCode.InvalidRequest],
])('at level %i a deny for the host "%s" gets the error %s', (featureLevel, host, code) => {
  const { run, create } = controller()
  run('bootstrap', { records: [{ type: 'FeatureLevelRecord', name: 'metadata.version', featureLevel }] })
  expect(
    create(aclOf('alice', Operation.Read, Topic, 't', { host, permissionType: Permission.Deny })).result[0]?.code,
  ).toBe(code)
})

test('a request for a token does not overtake the change of a password or a logout', () => {
  const { image, run } = controller()
  const stored = credential('alice')
  run('alter-scram-credentials', { changes: [stored] })
  const hers = { ...token('hers', 100), owner: 'User:alice', requester: 'User:alice' }
  const codeWith = (id: string, logouts: number) => {
    const proof = { logouts, credential: { type: 'password', id } } as const
    const caller = { principal: 'User:alice', clientId: '', clientHost: '/127.0.0.1', listenerName: 'A', proof }
    const { requestPrincipal } = wrapRequest({ apiKey: 38, apiVersion: 3, caller, body: new Uint8Array(0) })
    return run('create-token', { token: hers, proof: readPrincipal(requestPrincipal!)!.proof }).result
  }
  const id = passwordIdOf(image.security.users.get('alice')!.get(1)!)
  expect([codeWith(id, 0), codeWith('old', 0)]).toEqual([ErrorCode.None, ErrorCode.DelegationTokenRequestNotAllowed])
  run('decide', (state) => logOut(state, new Set(['User:alice'])))
  expect(image.security.tokens.size).toBe(0)
  expect([codeWith(id, 0), codeWith(id, 1)]).toEqual([ErrorCode.DelegationTokenRequestNotAllowed, ErrorCode.None])
  // Apache Kafka does not say how old the connection is.
  expect(run('create-token', { token: hers }).result).toBe(ErrorCode.DelegationTokenRequestNotAllowed)
})

test('the metadata keeps only the latest logouts', () => {
  const { image, run } = controller()
  for (let i = 0; i < 11; i++) {
    const principals = new Set(Array.from({ length: LOGOUTS_KEPT_MAX / 10 }, (_, n) => `User:${i}.${n}`))
    run('decide', (state) => logOut(state, principals))
  }
  const isKept = (principal: string) => isLoggedOut(image, principal, { logouts: 0 })
  expect(['User:0.0', 'User:1.0', 'User:10.0'].map(isKept)).toEqual([false, true, true])
})
