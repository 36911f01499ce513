// The pure decisions of a pass: which ACLs and holds follow, which groups are probed, and what a failover is told.
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  type Acl,
  ALL_OPERATIONS,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../src/base/model/acl.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { findingsOf, type ViewedTopic } from '../../../src/features/mirror/admin/mirrors.ts'
import { findAdoptableTopics } from '../../../src/features/mirror/cli/existing-topics.ts'
import { ELECTION_GRACE_MS, type MirrorOperation } from '../../../src/features/mirror/cli/operation.ts'
import { waitUntilCopying } from '../../../src/features/mirror/cli/wait-until-copying.ts'
import { NEVER_MIRRORED, NEW_LINK, type Remark } from '../../../src/features/mirror/model/mirror.ts'
import { type AclFacts, digestOf, planAcls } from '../../../src/features/mirror/service/acl-plan.ts'
import { CopiedCommits } from '../../../src/features/mirror/service/commits.ts'
import { readSourceGroups } from '../../../src/features/mirror/service/groups/source-groups.ts'
import { probesFor } from '../../../src/features/mirror/service/groups/visibility.ts'
import { missingHolds } from '../../../src/features/mirror/service/holds.ts'
import { LastKnownRemarks } from '../../../src/features/mirror/service/last-known-remarks.ts'
import type { PassContext } from '../../../src/features/mirror/service/pass-context.ts'
import { Remarks } from '../../../src/features/mirror/service/remarks.ts'

/** Reads `Allow alice Write Topic orders`. A name that ends with a dot is a prefix. */
function acl(text: string): Acl {
  const [permission, user, operation, type, resourceName] = text.split(' ') as [string, string, string, string, string]
  return {
    permissionType: Permission[permission as keyof typeof Permission],
    principal: `User:${user}`,
    host: '*',
    operation: Operation[operation as keyof typeof Operation] ?? ALL_OPERATIONS,
    resourceType: ResourceType[type as keyof typeof ResourceType],
    resourceName,
    patternType: resourceName.endsWith('.') ? PatternType.Prefixed : PatternType.Literal,
  }
}

/** Returns this cluster's ACLs after two passes, if it had copied `before` and the source has `after` now. */
function follow(before: string[], after: string[], more: Partial<AclFacts> = {}): Set<Acl> {
  let ours = before.map(acl)
  let noted: readonly string[] = ours.map(digestOf)
  const topics = { mirroredTopics: ['shop.orders'], upcomingTopics: [], promotedTopics: [], activeGroups: [] }
  for (let pass = 0; pass < 2; pass++) {
    const plan = planAcls({ sourceAcls: after.map(acl), localAcls: ours, copiedDigests: noted, ...topics, ...more })
    ours = [...ours.filter((each) => !plan.deletions.includes(each)), ...plan.creations]
    noted = plan.copiedDigests
  }
  return new Set(ours)
}

const READ = 'Allow alice Read Topic shop.'
const WRITE = 'Allow alice Write Topic shop.'
const ALL = 'Allow alice All Topic shop.'
const GROUP = 'Allow alice Read Group readers'
const TRANSACTIONS = 'Allow alice Write TransactionalId checkout'
const NO_WRITE = 'Deny alice Write Topic shop.orders'
const NO_READ = 'Deny alice Read Topic shop.orders'
const NO_CARTS = 'Deny alice Read Topic shop.carts'
const EVERYBODY = 'Allow * All Topic shop.orders'
const OPEN = { allowsIfNoAcl: true }

test.each<[string, string[], string[], string[], Partial<AclFacts>?]>([
  ['a revoked Read follows', [READ, GROUP], [], []],
  ['a revoked Write stays', [READ, WRITE, TRANSACTIONS], [], [WRITE, TRANSACTIONS]],
  ['a revoked All becomes Write', [ALL], [], [WRITE]],
  ['a Deny that was there first is copied', [], [WRITE, NO_WRITE], [WRITE, NO_WRITE]],
  ['a later Deny of writing is not', [WRITE], [WRITE, NO_WRITE], [WRITE]],
  ['unless it takes nothing away', [READ], [READ, NO_WRITE], [READ, NO_WRITE]],
  ['a later Deny of All becomes one of Read', [ALL], [ALL, 'Deny alice All Topic shop.orders'], [ALL, NO_READ]],
  [
    'and stays one after a move',
    [ALL, NO_READ],
    [ALL, 'Deny alice All Topic shop.orders'],
    [ALL, NO_READ],
    { promotedTopics: ['shop.carts'] },
  ],
  ['the first Deny of writing does not close an open topic', [], [NO_WRITE], [], OPEN],
  ['also if an Allow for the others comes with it', [], [NO_WRITE, EVERYBODY], [EVERYBODY], OPEN],
  [
    'nor an open group that has members here',
    [],
    ['Deny alice All Group readers'],
    [],
    { ...OPEN, activeGroups: ['readers'] },
  ],
  ['but one of reading is copied', [], [NO_READ], [NO_READ], OPEN],
  [
    'a new Allow brings its Deny on a promoted topic',
    [],
    [READ, NO_CARTS],
    [READ, NO_CARTS],
    { promotedTopics: ['shop.carts'] },
  ],
  [
    'a later Deny on a promoted topic does not follow',
    [READ],
    [READ, NO_CARTS],
    [READ],
    { promotedTopics: ['shop.carts'] },
  ],
  [
    'a Deny stays with the Allow that it narrows',
    [READ, NO_READ],
    [],
    [READ, NO_READ],
    { promotedTopics: ['shop.carts'] },
  ],
  ['but not with one for another operation', [READ, WRITE, NO_READ], [READ], [READ, WRITE]],
  ['a Deny that is lifted goes', [ALL, NO_READ], [ALL], [ALL]],
  ['a promoted topic keeps its readers', [READ, GROUP], [], [READ, GROUP], { promotedTopics: ['shop.carts'] }],
  ['so does a group with members here', [READ, GROUP], [NO_READ], [READ, GROUP], { activeGroups: ['readers'] }],
  ["another's move protects nobody else", [READ, GROUP], [], [], { promotedTopics: ['logs'], activeGroups: ['other'] }],
  [
    'a Deny that comes with its topic is copied',
    [WRITE],
    [WRITE, 'Deny alice Write Topic shop.payroll'],
    [WRITE, 'Deny alice Write Topic shop.payroll'],
    { upcomingTopics: ['shop.payroll'], promotedTopics: ['shop.carts'] },
  ],
])('%s', (_, before, after, expected, more) => {
  expect(follow(before, after, more)).toEqual(new Set(expected.map(acl)))
})

test('an application that has moved keeps a right that it was granted here', () => {
  const copied = acl(READ)
  const deny = acl('Deny alice All Group *')
  const topics = { mirroredTopics: ['logs'], upcomingTopics: [], promotedTopics: ['shop.carts'], activeGroups: [] }
  const plan = planAcls({
    sourceAcls: [copied, deny],
    localAcls: [copied, acl(GROUP)],
    copiedDigests: [digestOf(copied)],
    ...topics,
  })
  expect(plan).toMatchObject({ creations: [], withheld: [deny] })
})

test('a new topic waits while a Deny on reading it is withheld', () => {
  const ours = [acl(READ)]
  const topics = {
    mirroredTopics: [],
    upcomingTopics: ['shop.payroll', 'logs'],
    promotedTopics: ['shop.carts'],
    activeGroups: [],
  }
  const theirs = [...ours, acl('Deny alice Read Topic shop.')]
  expect(
    planAcls({ sourceAcls: theirs, localAcls: ours, copiedDigests: ours.map(digestOf), ...topics }).unprotectedTopics,
  ).toEqual(['shop.payroll'])
})

test('a new topic also waits for a Deny that is withheld to keep another topic open', () => {
  const plan = planAcls({
    sourceAcls: [acl('Deny alice All Topic shop.')],
    localAcls: [],
    copiedDigests: [],
    mirroredTopics: ['shop.carts'],
    upcomingTopics: ['shop.payroll', 'logs'],
    promotedTopics: [],
    activeGroups: [],
    allowsIfNoAcl: true,
  })
  expect(plan).toMatchObject({ creations: [], unprotectedTopics: ['shop.payroll'] })
})

test.each([
  ['a producer', [WRITE, READ], false],
  ['an open topic', [], true],
])('a new topic waits for a Deny of Describe that is withheld for %s', (_, allows, allowsIfNoAcl) => {
  const localAcls = allows.map(acl)
  const deny = acl('Deny alice Describe Topic shop.')
  const plan = planAcls({
    sourceAcls: [...localAcls, deny],
    localAcls,
    copiedDigests: localAcls.map(digestOf),
    mirroredTopics: ['shop.carts'],
    upcomingTopics: ['shop.payroll', 'logs'],
    promotedTopics: [],
    activeGroups: [],
    allowsIfNoAcl,
  })
  expect(plan).toMatchObject({ withheld: [deny], unprotectedTopics: ['shop.payroll'] })
})

test("a lower limit of the source's hold follows only while this cluster holds nothing", () => {
  const hold = (groups: string, bytes: number) => [
    { name: 'millrace.retention.hold.groups', value: groups, isOverride: groups !== '' },
    { name: 'millrace.retention.hold.bytes', value: `${bytes}`, isOverride: false },
  ]
  const values = (theirs: number, groups: string) =>
    missingHolds(hold('a', theirs), hold(groups, 50)).map(({ value }) => value)
  expect([values(10, ''), values(10, 'b'), values(90, 'a')]).toEqual([['a', '10'], ['b,a'], ['90']])
})

test.each([
  ['.*', ['…']],
  ['billing|shop\\..*', ['billing', 'shop.…']],
  ['workers?', ['worker…']],
  ['a(b|c)', ['…']],
])('the groups %s are probed as %j', (pattern, probes) => {
  expect(probesFor(pattern)).toEqual(probes.map((each) => each.replace('…', 'millrace-mirror-probe')))
})

test('a gap is remembered through an outage and a pause, and ends with a pass that does not find it', () => {
  const known = new LastKnownRemarks()
  const pass = (examined: string[], ...all: Remark[]) => {
    const remarks = new Remarks()
    remarks.collected.push(...all)
    known.update(remarks, examined, ['a', 'b'])
    return known.remarks.map(({ topics }) => topics)
  }
  const outage = { kind: 'failure', topics: null, text: 'no response' } as const

  expect([pass(['a', 'b'], outage), known.isChecked('a')]).toEqual([[], false])
  expect(pass(['a', 'b'], { kind: 'gap', topics: null, text: 'hidden' })).toEqual([['a', 'b']])
  expect([pass(['a', 'b'], outage), known.isChecked('a')]).toEqual([[['a', 'b']], true])
  expect(pass(['a'])).toEqual([['b']])
})

/** Copies the start offset of one share group between two stubs. The local one applies each write, and then fails. */
class QueueCopy {
  localOffset = -1
  losesRequests = false
  readonly #commits = new CopiedCommits()

  /** Resolves to the kinds of the pass's remarks. */
  async runPass(sourceOffset: number, sourceErrorCode = 0): Promise<string[]> {
    const describe = (startOffset: number, errorCode: number) => {
      const topics = [{ topicName: 'jobs', partitions: [{ partitionIndex: 0, startOffset, lag: 0, errorCode }] }]
      return { groupId: 'workers', errorCode: 0, topics }
    }
    // This one response serves as both the listing and the description of the group.
    const sourceGroup = { ...describe(sourceOffset, sourceErrorCode), protocolType: 'share', groupState: 'Empty' }
    const sourceBroker = { request: async () => ({ errorCode: 0, groups: [sourceGroup] }) }
    const localBroker = {
      request: async (_: unknown, { topics }: { topics?: [{ partitions: [{ startOffset: number }] }] }) => {
        if (topics === undefined) return { groups: [describe(this.localOffset, 0)] }
        if (this.losesRequests) throw new Error('the request is lost')
        this.localOffset = topics[0].partitions[0].startOffset
        throw new Error('the response is lost')
      },
    }
    const callOn = (broker: object) => (_: unknown, call: (broker: object) => unknown) => call(broker)
    const context = {
      link: NEW_LINK,
      remarks: new Remarks(),
      metadata: { topics: new Map(), brokerIds: [1] },
      source: { callBroker: callOn(sourceBroker) },
      local: { cluster: { callGroupCoordinator: callOn(localBroker) } },
    } as unknown as PassContext
    const topic = {
      name: 'jobs',
      state: { ...NEVER_MIRRORED, phase: 'mirroring' },
      reports: [{ isVerified: true, startOffset: 0, highWatermark: 10, lagRecords: 0 }],
    } as unknown as ViewedTopic

    const sourceGroups = await readSourceGroups(context, '.*')
    const localGroups = new Map([['workers', { isShareGroup: true, hasMembers: false, wasJoined: false }]])
    await this.#commits.copy(context, { sourceGroups, localGroups, earliestGroupIds: new Set() }, [topic])
    return context.remarks.collected.map(({ kind }) => kind)
  }
}

test('an offset is a copy even if the response to its write was lost', async () => {
  const queue = new QueueCopy()
  for (const sourceOffset of [3, 3, 5, 5, 2]) await queue.runPass(sourceOffset)
  expect(queue.localOffset).toBe(2)
})

test('a pause keeps the remarks about topics without a mirror, but not those about promoted topics', () => {
  const known = new LastKnownRemarks()
  const remarks = new Remarks()
  remarks.add('problem', ['taken'], 'not mirrored')
  remarks.add('gap', ['a'], 'hidden')
  known.update(remarks, ['a', 'b'], ['a', 'b'])

  const isFollowing = false
  known.update(new Remarks(), [], ['b'], isFollowing)
  expect(known.remarks.map(({ text }) => text)).toEqual(['not mirrored'])
  known.update(new Remarks(), [], [], isFollowing)
  expect(known.remarks).toEqual([])
})

test('a start offset that cannot be read is a failure, and only a missing one is a gap', async () => {
  const queue = new QueueCopy()
  expect(await queue.runPass(-1, ErrorCode.CoordinatorNotAvailable)).toEqual(['failure'])
  expect(await queue.runPass(-1)).toEqual(['gap'])
})

test('a command gives up only on the problems of a pass that has used its options', async () => {
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  const pollAfterGrace = (linkVersion: number) => {
    const operation = {
      requireLink: () => ({ ...NEW_LINK, version: 2 }),
      lastPass: () => ({ source: 'east', linkVersion, problems: ['ACLs are not copied'], notices: [] }),
      waitFor: async (_: string, listPending: (local: object) => string[]) => {
        nowMs += ELECTION_GRACE_MS + 1
        return listPending({ view: { topics: [] } })
      },
    }
    return waitUntilCopying(operation as unknown as MirrorOperation, [])
  }

  expect(await pollAfterGrace(1)).toEqual(['the first broker has not finished a pass over the source'])
  await expect(pollAfterGrace(2)).rejects.toThrow('ACLs are not copied')
})

test('such an offset stays a copy when the next write fails without effect', async () => {
  const queue = new QueueCopy()
  for (const sourceOffset of [3, 3, 5]) await queue.runPass(sourceOffset)
  queue.losesRequests = true
  await queue.runPass(7)
  queue.losesRequests = false
  await queue.runPass(2)
  expect(queue.localOffset).toBe(2)
})

test('a local topic without a leader is not adopted, and nobody is told to delete it', async () => {
  const local = {
    client: { request: async () => ({ topics: [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }] }) },
    cluster: { offsets: async () => [{ topic: 'orders', partition: 0, offset: -1 }] },
    view: { topics: [] },
  }
  await expect(findAdoptableTopics(local as never, [{ name: 'orders', ends: [5] }] as never)).rejects.toThrow(
    'no leader says whether they are empty: orders-0',
  )
})

test('a finding shows while it is being stored, and one from before a resume does not', () => {
  const findings = [{ partition: 0, isStop: true, text: 'the source has another batch' }]
  const state = { ...NEVER_MIRRORED, version: 5 }
  const reportedAt = (version: number) => findingsOf({ state, reports: [{ version, findings }] } as never)
  expect([4, 5, 6].map(reportedAt)).toEqual([[], findings, findings])
})
