// The driver of a group machine, against a fake machine that records its events.

import { describe, expect, test } from 'vitest'
import { Arena, createArenaMemory } from '../../../src/base/memory/arena.ts'
import { Pieces } from '../../../src/base/memory/pieces.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { DecodeError } from '../../../src/base/wire/errors.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import type { CoordinatorRecord } from '../../../src/groups/coordinator/contract.ts'
import type { GroupEffects, GroupEvent } from '../../../src/groups/coordinator/groups/contract.ts'
import type { GroupMachine } from '../../../src/groups/coordinator/groups/group-machine.ts'
import type { CoordinatorHost } from '../../../src/server/shard/coordinators/coordinator.ts'
import { GroupCoordinator } from '../../../src/server/shard/coordinators/group-coordinator.ts'
import type { PartitionRoute } from '../../../src/storage/shard-storage/routes.ts'
import { callerNamed } from '../../base/model/callers.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'

const BLOCK = 4096
const CALLER = callerNamed('c')

function world(blocks = 8) {
  const heard: string[] = []
  const responses: string[] = []
  let effects!: GroupEffects
  const machine = {
    deadlineMs: Number.POSITIVE_INFINITY,
    /** The machine's reaction to the next request. */
    onRequest: (_token: number) => {},
    step(event: GroupEvent, _nowMs: number, _wallMs: number, into: GroupEffects) {
      effects = into
      if (event.type === 'appended') heard.push(`appended ${event.ticket}: ${event.error}`)
      else if (event.type === 'metadata') heard.push(`deleted ${event.deletedTopicIds}`)
      else heard.push('token' in event ? `${event.type} ${event.token}` : event.type)
      if (event.type === 'request') machine.onRequest(event.token)
    },
    nextDeadlineMs: () => machine.deadlineMs,
    replay: () => {},
    readBack({ value }: CoordinatorRecord) {
      if (value?.length === 0) throw new DecodeError('truncated', 0)
    },
    loaded: () => heard.push('loaded'),
    close: () => heard.push('closed'),
  }
  const queued: { resultIndex: number; length: number }[] = []
  const settled: GroupCoordinator[] = []
  let steps = 0
  const host: CoordinatorHost = {
    clock: { nowMs: () => 5, wallMs: () => 1_700_000_000_000, sleep: async () => undefined },
    builder: new RecordBatchBuilder(crc32c),
    pieces: new Pieces(new Arena(createArenaMemory(blocks * BLOCK, BLOCK))),
    appendInternal: (_caller, resultIndex, _route, _offset, length) => queued.push({ resultIndex, length }),
    awaitCommitted: () => undefined,
    onStepped: (stepped) => {
      steps++
      stepped.takeDeadline()
    },
    onAppendsDone: (one) => settled.push(one as GroupCoordinator),
  }
  const coordinator = new GroupCoordinator({} as PartitionRoute, host, machine as unknown as GroupMachine, {
    verifyTransaction: async () => ({ verification: null, error: ErrorCode.None }),
    shareStates: {} as never,
  })
  const request = (name: string) =>
    coordinator.request(
      { onResponse: (response, error) => responses.push(`${name}: ${response} ${error}`) },
      11,
      9,
      CALLER,
      {},
    )
  const record = { key: new Uint8Array(2), value: new Uint8Array(100) }
  return {
    coordinator,
    machine,
    heard,
    responses,
    queued,
    settled,
    request,
    record,
    at: () => effects,
    steps: () => steps,
  }
}

test('the machine gets no request before the load, or after a failed load', () => {
  const { coordinator, heard, responses, request } = world()
  expect(request('early')).toBe(0)
  coordinator.onMetadata({ type: 'metadata', grownTopicIds: [], deletedTopicIds: ['early'] })
  coordinator.open()
  expect(request('on time')).toBe(1)
  coordinator.onMetadata({ type: 'metadata', grownTopicIds: [], deletedTopicIds: ['id'] })
  expect(heard).toEqual(['loaded', 'deleted early', 'request 1', 'deleted id'])
  expect(responses).toEqual([`early: null ${ErrorCode.CoordinatorLoadInProgress}`])

  const broken = world()
  broken.coordinator.fail()
  broken.request('late')
  expect(broken.heard).toEqual([])
  expect(broken.responses).toEqual([`late: null ${ErrorCode.NotCoordinator}`])
})

describe('appends', () => {
  test('fail in their turn if a record cannot be read back, and nothing of them is written', () => {
    const { coordinator, machine, heard, queued, request, record, at } = world()
    coordinator.open()
    machine.onRequest = (token) =>
      at().append(token, [record, token === 2 ? { ...record, value: new Uint8Array() } : record])
    for (const name of ['a', 'b', 'c']) request(name)
    expect(queued.map(({ resultIndex }) => resultIndex)).toEqual([1, 3])
    heard.length = 0
    for (const ticket of [1, 3]) coordinator.onAppended(ticket, ErrorCode.None)
    coordinator.run()
    expect(heard).toEqual(['appended 1: 0', `appended 2: ${ErrorCode.InvalidRequest}`, 'appended 3: 0'])
  })

  test('settle in order, even if a later one completes first, and never within a step', () => {
    const { coordinator, machine, heard, queued, settled, request, record, at } = world()
    coordinator.open()
    machine.onRequest = (token) => at().append(token, [record, record])
    for (const name of ['a', 'b', 'c']) request(name)
    expect(queued.map(({ resultIndex }) => resultIndex)).toEqual([1, 2, 3])
    heard.length = 0
    coordinator.onAppended(2, ErrorCode.MessageTooLarge)
    expect(settled).toEqual([coordinator])
    coordinator.run()
    expect(heard).toEqual([])
    coordinator.onAppended(1, ErrorCode.None)
    coordinator.onAppended(3, ErrorCode.None)
    // The coordinator asks for only one more run.
    expect(settled).toHaveLength(2)
    expect(heard).toEqual([])
    coordinator.run()
    expect(heard).toEqual(['appended 1: 0', `appended 2: ${ErrorCode.MessageTooLarge}`, 'appended 3: 0'])
  })

  test('fail when there is no memory, after those before them', () => {
    const { coordinator, machine, heard, queued, settled, request, record, at } = world(1)
    coordinator.open()
    machine.onRequest = (token) =>
      at().append(token, token === 1 ? [record] : [{ ...record, value: new Uint8Array(4050) }])
    request('fits')
    request('does not')
    expect(queued.map(({ resultIndex }) => resultIndex)).toEqual([1])
    heard.length = 0
    coordinator.run()
    expect(heard).toEqual([])
    coordinator.onAppended(1, ErrorCode.None)
    coordinator.run()
    expect(heard).toEqual(['appended 1: 0', `appended 2: ${ErrorCode.NotEnoughReplicas}`])
    expect(settled.length).toBeGreaterThan(0)
  })
})

test('a response reaches its requester once, and is dropped if the connection has closed', () => {
  const { coordinator, heard, responses, request, at } = world()
  coordinator.open()
  const first = request('first')
  const second = request('second')
  expect(coordinator.gone(first)).toBe(true)
  at().respond(first, 'late')
  at().respond(second, 'yes')
  expect(coordinator.gone(second)).toBe(false)
  expect(responses).toEqual(['second: yes 0'])
  expect(heard.slice(1)).toEqual(['request 1', 'request 2', 'gone 1'])
})

test('the shard learns of a deadline when it changes', () => {
  const { coordinator, machine, request, steps, heard } = world()
  coordinator.open()
  expect([steps(), coordinator.deadlineMs]).toEqual([0, Number.POSITIVE_INFINITY])
  machine.deadlineMs = 50
  request('a')
  request('b')
  expect([steps(), coordinator.deadlineMs]).toEqual([1, 50])
  machine.deadlineMs = 70
  coordinator.onTime()
  expect([steps(), coordinator.deadlineMs, heard.at(-1)]).toEqual([2, 70, 'time'])
})

test('closing fails the waiting requests, and the machine gets no more events', () => {
  const { coordinator, machine, heard, responses, settled, request, record, at } = world()
  coordinator.open()
  machine.onRequest = (token) => at().append(token, [record])
  request('waits')
  coordinator.close()
  coordinator.onAppended(1, ErrorCode.UnknownTopicOrPartition)
  coordinator.run()
  coordinator.onTime()
  request('late')
  const { NotCoordinator } = ErrorCode
  expect(responses).toEqual([`waits: null ${NotCoordinator}`, `late: null ${NotCoordinator}`])
  expect(heard).toEqual(['loaded', 'request 1', 'closed'])
  expect(settled).toEqual([])
})
