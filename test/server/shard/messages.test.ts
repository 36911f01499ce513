// Ring messages between shards: each reads back what it wrote, and stays within its slot.

import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ConnectionUse } from '../../../src/base/model/connection-use.ts'
import { MESSAGE_WORDS } from '../../../src/base/ring/descriptor.ts'
import { CallMessage } from '../../../src/server/shard/cross-shard/messages/call.ts'
import { FetchResponseMessage } from '../../../src/server/shard/cross-shard/messages/fetch.ts'
import { CoordinatorMessage, CoordinatorResponseMessage } from '../../../src/server/shard/cross-shard/messages/group.ts'
import { metadataVersionOf } from '../../../src/server/shard/cross-shard/messages/message.ts'
import { OFFSET_FOR, OwnerResultMessage } from '../../../src/server/shard/cross-shard/messages/owner-call.ts'
import { ProduceMessage } from '../../../src/server/shard/cross-shard/messages/produce.ts'
import { Random } from '../../kit/random.ts'

interface AnyMessage {
  write(words: Int32Array, at: number): void
  read(words: Int32Array, at: number, exampleOf: () => object): this
}

const folder = new URL('../../../src/server/shard/cross-shard/messages/', import.meta.url)
const modules = await Promise.all(
  readdirSync(folder).map(async (file) => Object.entries(await import(new URL(file, folder).href))),
)
const classes = modules.flat().filter(([, value]) => typeof value === 'function' && value.prototype?.read)
/** Their offsets are positions in an arena. */
const IN_ARENA: unknown[] = [
  CallMessage,
  ProduceMessage,
  CoordinatorMessage,
  CoordinatorResponseMessage,
  OwnerResultMessage,
]
/** The fields that are not single numbers, or have only 16 bits. */
const GIVEN: Record<string, object> = {
  AcceptedConnection: { use: Object.assign(new ConnectionUse(), { kinds: 5 }) },
  OwnerCallMessage: {
    example: OFFSET_FOR.argument,
    argument: { timestamp: 2 ** 63, currentLeaderEpoch: -1, isolation: 1, timeoutMs: 5 },
  },
  ProduceMessage: { acks: -1, apiVersion: 13, producerOwner: 0xffff },
  OwnerResultMessage: { result: { error: 6, offset: 2 ** 53 - 1, timestamp: -1, leaderEpoch: -1 } },
}

test.each(classes)('%s reads what it wrote, and leaves its neighbours alone', (name, Message) => {
  const random = new Random(20261220)
  for (let round = 0; round < 200; round++) {
    const create = () => new (Message as new (example: object) => AnyMessage)(OFFSET_FOR.result)
    const sent = create()
    for (const [field, value] of Object.entries(sent)) {
      // Offsets and times may have 53 bits, and all may be -1.
      const isLong =
        /offset|timestamp|timeMs|highWatermark/i.test(field) && !/table/.test(field) && !IN_ARENA.includes(Message)
      const number = random.below(4) === 0 ? -1 : random.below(2 ** 31) * (isLong ? 2 ** 21 : 1)
      if (Message === FetchResponseMessage && field === 'changeCount')
        Object.assign(sent, { [field]: random.below(2 ** 24) })
      else Object.assign(sent, { [field]: typeof value === 'boolean' ? random.below(2) === 0 : number })
    }
    const words = new Int32Array(3 * MESSAGE_WORDS).fill(77)
    Object.assign(sent, GIVEN[name]).write(words, MESSAGE_WORDS)
    expect(create().read(words, MESSAGE_WORDS, () => OFFSET_FOR.argument)).toEqual(sent)
    expect(words.subarray(0, MESSAGE_WORDS).every((word) => word === 77)).toBe(true)
    expect(words.subarray(2 * MESSAGE_WORDS).every((word) => word === 77)).toBe(true)
    if ('metadataVersion' in sent) expect(metadataVersionOf(words, MESSAGE_WORDS)).toBe(sent.metadataVersion)
  }
})

test('each kind has a distinct number', () => {
  const words = new Int32Array(MESSAGE_WORDS)
  const kinds = classes.map(([name, Message]) => {
    Object.assign(new (Message as new () => AnyMessage)(), GIVEN[name]).write(words, 0)
    return words[0]
  })
  expect(new Set(kinds).size).toBe(classes.length)
  expect(classes.length).toBeGreaterThan(14)
})
