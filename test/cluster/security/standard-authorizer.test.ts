import { describe, expect, test } from 'vitest'
import { ALL_OPERATIONS, Operation, PatternType, Permission, ResourceType } from '../../../src/base/model/acl.ts'
import { COUNTER, Counters, createCountersMemory } from '../../../src/base/observe/counters.ts'
import { createLog } from '../../../src/base/observe/log.ts'
import { AclsImage } from '../../../src/cluster/metadata/acls.ts'
import { commandToAllow } from '../../../src/cluster/security/acl-commands.ts'
import { AuditLog } from '../../../src/cluster/security/audit-log.ts'
import { AuditedAuthorizer } from '../../../src/cluster/security/audited-authorizer.ts'
import { Session } from '../../../src/cluster/security/session.ts'
import { StandardAuthorizer } from '../../../src/cluster/security/standard-authorizer.ts'
import { aclOf } from '../../kit/security.ts'
import { uuid } from '../metadata/records.ts'

const { Read, Write, Describe, Delete, Create, AlterConfigs, DescribeConfigs } = Operation
const { Topic, Group, Cluster } = ResourceType
const alice = { principal: 'User:alice', clientId: 'shop', clientHost: '/10.0.0.7', listenerName: 'OUTSIDE' }
const bob = { ...alice, principal: 'User:bob' }
const deny = { permissionType: Permission.Deny }
const prefixed = { patternType: PatternType.Prefixed }

function authorizerOf(acls: ReturnType<typeof aclOf>[], { allowsIfNoAcl = false, isReady = true } = {}) {
  const image = new AclsImage()
  for (const [i, acl] of acls.entries()) image.add({ type: 'AccessControlEntryRecord', id: uuid(i + 1), ...acl })
  const authorizer = new StandardAuthorizer({ superUsers: ['User:root'], allowsIfNoAcl }, () =>
    isReady ? image : null,
  )
  const may = (operation: Operation, name = 'orders', caller = alice) =>
    authorizer.allows(caller, operation, Topic, name)
  return { image, authorizer, may }
}

test('a super user comes first, then any deny, then any allow', () => {
  const { may } = authorizerOf([
    aclOf('*', ALL_OPERATIONS, Topic, '*'),
    aclOf('*', Write, Topic, 'ord', { ...deny, ...prefixed }),
  ])
  const root = { ...alice, principal: 'User:root' }
  expect([may(Read), may(Write), may(Write, 'order'), may(Write, 'or'), may(Write, 'orders', root)]).toEqual([
    true,
    false,
    false,
    true,
    true,
  ])
})

test("allow.everyone.if.no.acl.found counts only where nobody's ACL matches the resource", () => {
  const { may } = authorizerOf([aclOf('bob', Read, Topic, 'orders')], { allowsIfNoAcl: true })
  expect([may(Write), may(Write, 'other'), may(Write, 'orders', bob)]).toEqual([false, true, false])
})

test('an allow implies Describe or DescribeConfigs, and a deny implies nothing', () => {
  for (const operation of [Read, Write, Delete, Operation.Alter]) {
    const { may } = authorizerOf([
      aclOf('alice', operation, Topic, 'orders'),
      aclOf('alice', Read, Topic, 'orders', deny),
    ])
    expect([may(Describe), may(DescribeConfigs)]).toEqual([true, false])
  }
  const { may } = authorizerOf([aclOf('alice', AlterConfigs, Topic, 'orders'), aclOf('alice', Create, Topic, 'orders')])
  expect([may(Describe), may(DescribeConfigs)]).toEqual([false, true])
})

test('All on the cluster gives no topic, and a group of the same name is another resource', () => {
  const { may } = authorizerOf([
    aclOf('alice', ALL_OPERATIONS, Cluster, 'kafka-cluster'),
    aclOf('alice', Read, Group, 'orders'),
  ])
  expect([may(Read), may(Read, 'kafka-cluster')]).toEqual([false, false])
})

test('* is a wildcard only as a literal name, as a host and as User:*', () => {
  const { may } = authorizerOf([
    aclOf('alice', Read, Topic, '*', prefixed),
    aclOf('alice', Write, Topic, 'ord*'),
    aclOf('ali*', Delete, Topic, '*'),
  ])
  expect([may(Read), may(Read, '*x'), may(Write), may(Delete)]).toEqual([false, true, false, false])
})

test("hosts compare as text, IPv6 in Java's form, however the socket names them", () => {
  const { may } = authorizerOf(
    ['10.0.0.7', '0:0:0:0:0:0:0:1', '10.0.0.0/29'].map((host) => aclOf('alice', Read, Topic, 'orders', { host })),
  )
  const from = (address: string) => may(Read, 'orders', { ...alice, clientHost: new Session('X', address).clientHost })
  expect(['10.0.0.7', '::ffff:10.0.0.7', '::1', '10.0.0.8'].map(from)).toEqual([true, true, true, false])
})

test('a cached verdict ends with its ACL, and removing an allow keeps a deny of the same resource', () => {
  const acls = [
    aclOf('alice', Read, Topic, 'orders'),
    aclOf('alice', Write, Topic, 'orders', deny),
    aclOf('*', Write, Topic, '*'),
  ]
  const { image, may } = authorizerOf(acls)
  expect([may(Read), may(Write)]).toEqual([true, false])
  image.remove(uuid(1))
  expect([may(Read), may(Write)]).toEqual([false, false])
  image.remove(uuid(2))
  expect(may(Write)).toBe(true)
})

test('until the metadata is current only super users are served', () => {
  const { may } = authorizerOf([aclOf('*', Read, Topic, '*')], { isReady: false, allowsIfNoAcl: true })
  expect([may(Read), may(Read, 'orders', { ...alice, principal: 'User:root' })]).toEqual([false, true])
})

test('the right to write to some topic is lost only to a deny that covers the whole allow', () => {
  const some = (...acls: ReturnType<typeof aclOf>[]) => authorizerOf(acls).authorizer.allowsSome(alice, Write, Topic)
  const allow = aclOf('alice', Write, Topic, 'ord', prefixed)
  expect([
    some(),
    some(aclOf('bob', Write, Topic, 'a')),
    some(allow),
    some(allow, aclOf('alice', Write, Topic, 'ord', deny)),
  ]).toEqual([false, false, true, true])
  expect([
    some(allow, aclOf('*', Write, Topic, 'o', { ...deny, ...prefixed })),
    some(allow, aclOf('alice', ALL_OPERATIONS, Topic, '*', deny)),
  ]).toEqual([false, false])
})

describe('the audit log', () => {
  function audited(level: 'off' | 'changes' | 'all', acls: ReturnType<typeof aclOf>[], isReady = true) {
    const lines: Record<string, string>[] = []
    const time = { ms: 0 }
    const log = createLog({
      level: 'info',
      thread: 'test',
      stream: { write: (line) => void lines.push(JSON.parse(line)) },
    })
    const sleepers: (() => void)[] = []
    const clock = { nowMs: () => time.ms, sleep: () => new Promise<void>((wake) => sleepers.push(wake)) }
    const audit = new AuditLog({ level, linesMax: 100, log, clock })
    log.level = 'fatal'
    const counters = new Counters(createCountersMemory(1), 0)
    const { authorizer } = authorizerOf(acls, { isReady })
    return {
      lines,
      time,
      audit,
      sleepers,
      counters,
      produce: new AuditedAuthorizer({ authorizer, audit, counters, clock }, 'Produce'),
    }
  }

  test('names the command that allows a denied request, once a minute', () => {
    const { lines, time, counters, produce } = audited('changes', [])
    for (time.ms = 0; time.ms <= 60_000; time.ms += 1000) produce.allows(alice, Write, Topic, 'orders')
    produce.silent.allows(alice, Read, Topic, 'orders')
    expect([lines.length, counters.get(COUNTER.deniedRequests)]).toEqual([2, 61])
    expect(lines[0]).toMatchObject({
      level: 'warn',
      component: 'audit',
      principal: 'User:alice',
      host: '10.0.0.7',
      api: 'Produce',
      operation: 'Write',
      resourceType: 'Topic',
      resource: 'orders',
      rule: 'no allow',
      msg: 'denied: User:alice may not Write Topic orders. To allow it: millrace acl add --principal User:alice --operation Write --topic orders',
    })
  })

  test('sends a producer that gets no id to its topic, and not to the cluster', () => {
    const { lines, produce } = audited('changes', [])
    produce.allows(alice, Operation.IdempotentWrite, Cluster, 'kafka-cluster')
    expect(lines[0]!.msg).toMatch(/To allow it, grant Write on the producer's topic$/)
  })

  test('names the deny, or says that nodes must be super users', () => {
    const denied = audited('changes', [aclOf('*', ALL_OPERATIONS, Topic, 'o', { ...deny, ...prefixed })])
    const early = audited('changes', [], false)
    for (const { produce } of [denied, early]) produce.allows(alice, Write, Topic, 'orders')
    expect(denied.lines[0]!.msg).toContain(
      "millrace acl remove --deny --principal 'User:*' --host '*' --operation All --topic o --prefixed",
    )
    expect(early.lines[0]!.msg).toContain('super.users')
  })

  test.each([
    ['off', 0],
    ['changes', 2],
    ['all', 3],
  ] as const)('at the level %s has %i lines of two writes and two deletions', (level, count) => {
    const { lines, produce } = audited(level, [aclOf('alice', ALL_OPERATIONS, Topic, '*')])
    for (const operation of [Write, Write, Delete, Delete]) produce.allows(alice, operation, Topic, 'orders')
    expect(lines).toHaveLength(count)
  })

  test('is bounded however many names a client invents', () => {
    const { lines, produce } = audited('all', [])
    for (let i = 0; i < 100_000; i++) produce.allows(alice, Write, Topic, `topic-${i}`)
    expect(lines).toHaveLength(100)
  })

  test('leaves out only the lines of whoever floods it, and counts them without a further line', async () => {
    const { lines, sleepers, produce } = audited('changes', [])
    for (let i = 0; i < 1000; i++) {
      produce.allows(alice, Write, Topic, `topic-${i}`)
      produce.allows({ ...alice, principal: 'User:ANONYMOUS', clientHost: `/::${i}` }, Write, Topic, 'orders')
    }
    lines.length = 0
    produce.allows({ ...alice, principal: 'User:bob' }, Write, Topic, 'orders')
    await sleepers[0]!()
    expect(lines).toMatchObject([
      { principal: 'User:bob', resource: 'orders' },
      { principal: 'User:alice', leftOut: 900 },
      { principal: 'User:ANONYMOUS', leftOut: 884 },
    ])
  })

  test('has a routine three times a minute', () => {
    const { lines, time, audit } = audited('changes', [])
    const items = [{ text: 'orders-0', outcome: 'done', error: null }] as const
    for (time.ms = 0; time.ms <= 60_000; time.ms += 5000) audit.changed(alice, { api: 'Commit', items, routine: 'a' })
    audit.changed(alice, { api: 'Commit', items, routine: 'b' })
    expect(lines).toHaveLength(5)
  })

  test("suggests no command that a client's text could turn against the operator", () => {
    const suggested = (name: string) => commandToAllow('User:CN=a b', Read, Group, name)
    expect(suggested("$(reboot)'; x")).toBe(
      `millrace acl add --principal 'User:CN=a b' --operation Read --group '$(reboot)'"'"'; x'`,
    )
    expect(suggested('--cluster')).toMatch(/--group=--cluster$/)
    expect(['*', 'a\nb', '', 'x'.repeat(300)].map(suggested)).toEqual([null, null, null, null])
  })
})

test.each([
  [{ host: '10.0.0.0/24' }, true, true],
  [{ host: '10.0.1.0/24' }, false, false],
  [{ host: 'shop.example' }, false, false],
  [{ host: '::ffff:10.0.0.7' }, false, true],
  [{ host: '192.168.*' }, false, true],
  [{ host: '10.0.0.0/99' }, false, true],
  [{ operation: 32 + Read }, false, true],
  [{ operation: 16 }, false, true],
  [{ patternType: 5, resourceName: 'x.*' }, false, true],
  [{ patternType: 5, resourceType: Group }, false, false],
  [{ resourceType: 8 }, false, true],
  [{ resourceType: 8, resourceName: 'other' }, false, false],
  [{ permissionType: 4 }, false, true],
])('with %j an allow grants: %s, and a deny denies: %s', (part, grants, denies) => {
  expect(authorizerOf([aclOf('alice', Read, Topic, 'orders', part)]).may(Read)).toBe(grants)
  const { may, image, authorizer } = authorizerOf([
    aclOf('*', Read, Topic, 'orders'),
    aclOf('alice', Read, Topic, 'orders', { ...deny, ...part }),
  ])
  expect([may(Read), authorizer.allowsSome(alice, Read, Topic), may(Read, 'orders', bob)]).toEqual([
    !denies,
    !denies,
    true,
  ])
  image.remove(uuid(2))
  expect([may(Read), image.warnings.size]).toEqual([true, 0])
})

describe('with many ACLs', () => {
  const names = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`)

  /** Counts how often the host of an ACL is read from now on, which every look at an ACL does. */
  function countLooks(image: AclsImage) {
    const looks = { count: 0 }
    for (const acl of image.all()) {
      const { host } = acl
      const get = () => {
        looks.count++
        return host
      }
      Object.defineProperty(acl, 'host', { get })
    }
    return looks
  }

  function looksForTopics(acls: ReturnType<typeof aclOf>[], topicCount: number): number {
    const { image, authorizer, may } = authorizerOf(acls)
    const looks = countLooks(image)
    expect(names('topic', topicCount).every((name) => may(Read, name))).toBe(true)
    expect(authorizer.allowsSome(alice, Read, Topic)).toBe(true)
    return looks.count
  }

  test("a verdict does not even find other users' ACLs", () => {
    const { image } = authorizerOf(['alice', ...names('user', 100)].map((user) => aclOf(user, Read, Topic, '*')))
    const found = [...image.applyingTo(Topic, 'orders', alice.principal)].flatMap((acls) => [...acls])
    expect(found.map(({ principal }) => principal)).toEqual([alice.principal])
  })

  test('a list of hosts is read once for a caller, and not for each topic', () => {
    const acls = names('10.0.0.', 100).map((host) => aclOf('*', Read, Topic, '*', { host }))
    expect(looksForTopics(acls, 200)).toBe(looksForTopics(acls, 1))
    expect(authorizerOf(acls).may(Read, 'orders', { ...alice, clientHost: '/10.0.1.7' })).toBe(false)
  })

  test('a verdict that is in use outlasts a list of more topics than the cache holds', () => {
    const { authorizer, may } = authorizerOf([aclOf('*', Read, Topic, '*')])
    const used = authorizer.verdictsOf(alice, Topic, 'orders')
    const unused = authorizer.verdictsOf(alice, Topic, 'returns')
    for (const [i, name] of names('topic', 70_000).entries()) {
      may(Describe, name, bob)
      if (i % 10_000 === 0) may(Read)
    }
    expect(authorizer.verdictsOf(alice, Topic, 'orders')).toBe(used)
    expect(authorizer.verdictsOf(alice, Topic, 'returns')).not.toBe(unused)
  })

  test('an ACL is found by its names among few others, from its addition to its removal', () => {
    const { image } = authorizerOf(names('10.0.0.', 100).map((host) => aclOf('alice', Read, Topic, 'orders', { host })))
    const ids = () => Array.from(image.withNames('orders', alice.principal, '10.0.0.7'), ({ id }) => id)
    expect(ids()).toEqual([uuid(8)])
    image.add({ ...image.byId(uuid(8))!, id: uuid(101), operation: Write })
    expect(ids()).toEqual([uuid(8), uuid(101)])
    image.remove(uuid(8))
    expect(ids()).toEqual([uuid(101)])
  })
})
