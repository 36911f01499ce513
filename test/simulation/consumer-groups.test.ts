// Consumer groups (KIP-848), with classic members among them, and streams groups under faults. No partition has two owners, a group settles
// when the faults stop, its log holds its state also after compaction, and Apache Kafka would load that log.
//
//   GROUP_SEEDS=20000 npx vitest run test/simulation/consumer-groups.test.ts -t faults       as many runs
//   GROUP_SEED=4711 GROUP_SEEDS=1 …                                                          one of them again
import { expect, test } from 'vitest'
import type { CoordinatorRecord } from '../../src/coordinator/contract.ts'
import { Edit } from '../../src/coordinator/groups/consumer/edit.ts'
import type { Member } from '../../src/coordinator/groups/consumer/member.ts'
import { Regexes } from '../../src/coordinator/groups/consumer/regexes.ts'
import { GroupWrites } from '../../src/coordinator/groups/group-writes.ts'
import { ModernGroup } from '../../src/coordinator/groups/modern/group.ts'
import { ModernMembership } from '../../src/coordinator/groups/modern/membership.ts'
import { has, NO_PARTITIONS, type Partitions } from '../../src/coordinator/groups/modern/partitions.ts'
import { StreamsGroup } from '../../src/coordinator/groups/streams/group.ts'
import { World } from './consumer-groups/world.ts'
import { replaceMethod } from './replace-method.ts'

const FIRST_SEED = Number(process.env.GROUP_SEED ?? 1)
const SEEDS = Number(process.env.GROUP_SEEDS ?? 200 * Number(process.env.HISTORIES_TIMES ?? 1))
const CANARY_SEEDS = 500

test(
  'consumer groups keep their promises under faults',
  () => {
    const violations: string[] = []
    const seen = { moves: 0, conversions: 0 }
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const world = new World(seed).run()
      for (const violation of world.violations) violations.push(`seed ${seed}: ${violation}`)
      seen.moves += world.seen.moves
      seen.conversions += world.seen.conversions
    }
    process.stdout.write(`${SEEDS} seeds from ${FIRST_SEED}: ${JSON.stringify(seen)}\n`)
    expect(violations.slice(0, 20)).toEqual([])
    expect(seen.moves / SEEDS).toBeGreaterThan(10)
  },
  180_000 + SEEDS * 200,
)

const nothing = () => () => undefined
const writing = (change: (records: readonly CoordinatorRecord[]) => readonly CoordinatorRecord[]) =>
  replaceMethod(
    GroupWrites.prototype,
    'write',
    (original: GroupWrites['write']) =>
      function (this: GroupWrites, groupId: string, records: readonly CoordinatorRecord[]) {
        original.call(this, groupId, change(records))
      },
  )

/** Each installs a bug, and returns the function that removes it. */
const CANARIES: Record<string, () => () => void> = {
  'a partition is free while its owner revokes it': () =>
    replaceMethod(
      ModernGroup.prototype,
      'ownerOf',
      () =>
        function (this: ModernGroup, topicId: string, partition: number) {
          return [...this.members.values()].find(({ current }) => has(current.assigned, topicId, partition))?.id
        },
    ),
  'a heartbeat without owned partitions confirms a revocation': () =>
    replaceMethod(
      Edit.prototype,
      'reconcile',
      (original: Edit['reconcile']) =>
        function (this: Edit, id: string, owned: Partitions | null) {
          original.call(this, id, owned ?? NO_PARTITIONS)
        },
    ),
  'a response does not wait for the log': () =>
    replaceMethod(
      GroupWrites.prototype,
      'whenCommitted',
      () => (_: string, settled: (error: number) => void) => settled(0),
    ),
  'tombstones come in another order': () =>
    writing((records) => (records[0]?.value === null ? [...records].reverse() : records)),
  'a conversion leaves the classic record': () =>
    writing((records) => records.filter(({ key, value }) => key[1] !== 2 || value !== null)),
  "a static member's predecessor stays in the log": () =>
    writing((records) =>
      records.some(({ key, value }) => key[1] === 5 && value !== null)
        ? records.filter(({ key, value }) => value !== null || key[1] === 2)
        : records,
    ),
  'two threads of a process hold a task': () =>
    replaceMethod(StreamsGroup.prototype, 'isFreeFor', () => ModernGroup.prototype.isFreeFor),
  'loaded members have no sessions': () => replaceMethod(ModernMembership.prototype, 'start', nothing),
  'a regular expression is never resolved': () => replaceMethod(Regexes.prototype, 'onHeartbeat', nothing),
  'a successor forgets its target': () =>
    replaceMethod(
      Edit.prototype,
      'succeed',
      (original: Edit['succeed']) =>
        function (this: Edit, old: Member, id: string) {
          original.call(this, { ...old, target: NO_PARTITIONS }, id)
        },
    ),
}

test.each(Object.entries(CANARIES))('a bug is found: %s', (_, install) => {
  const remove = install()
  let found = 0
  try {
    for (let seed = 1; seed <= CANARY_SEEDS && found === 0; seed++)
      if (new World(seed).run().violations.length > 0) found = seed
  } finally {
    remove()
  }
  expect(found).toBeGreaterThan(0)
})
