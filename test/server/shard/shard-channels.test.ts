// Both ends of the rings between two threads, in one thread: credits, messages without a credit, and that no ring
// overflows.
import { describe, expect, test } from 'vitest'
import { createRingMemory, ringIn } from '../../../src/base/ring/descriptor.ts'
import { createSleepMemory, SleepFlags } from '../../../src/base/ring/sleep.ts'
import { type Requester, ShardChannels } from '../../../src/server/shard/cross-shard/shard-channels.ts'
import { seededRandom } from '../../kit/random.ts'

const CREDITS = 4
const CAPACITY = 16
const REQUEST = 1
const RESPONSE = 2
const UNCREDITED = 3

function pair() {
  const rings = [ringIn(createRingMemory(CAPACITY)), ringIn(createRingMemory(CAPACITY))]
  const sleep = new SleepFlags(createSleepMemory(2))
  const woken: number[] = []
  const inbox: number[][][] = [[], []]
  const channels = [0, 1].map((thread) => {
    const other = 1 - thread
    const writers = thread === 0 ? [null, rings[0]!] : [rings[1]!, null]
    const readers = thread === 0 ? [null, rings[1]!] : [rings[0]!, null]
    const made: ShardChannels = new ShardChannels({
      thread,
      writers,
      readers,
      credits: CREDITS,
      sleep,
      wake: (sleeper) => woken.push(sleeper),
      onMessage: (sender, words, at) => {
        expect(sender).toBe(other)
        if (words[at] === RESPONSE) made.deliver(sender, words, at)
        else inbox[thread]!.push([words[at]!, words[at + 1]!, words[at + 2]!])
      },
    })
    return made
  })
  return {
    channels: channels as [ShardChannels, ShardChannels],
    sleep,
    woken,
    inbox: inbox as [number[][], number[][]],
  }
}

const message = (kind: number, ticket: number, value: number) => ({
  write: (words: Int32Array, at: number) => words.set([kind, ticket, value], at),
})

function request(
  channels: ShardChannels,
  to: number,
  value: number,
  onResponse: Requester['onResponse'] = () => undefined,
): void {
  channels.request(to, message(REQUEST, channels.issueTicket(to, { onResponse }), value))
}

function send(channels: ShardChannels, to: number, value: number): void {
  channels.send(to, message(UNCREDITED, 0, value))
}

function respond(channels: ShardChannels, to: number, ticket: number, value: number): void {
  channels.respond(to, message(RESPONSE, ticket, value))
}

describe('requests', () => {
  test('are sent while there are credits, and the rest in order as responses arrive', () => {
    const { channels, inbox } = pair()
    const responses: number[] = []
    for (let i = 0; i < 10; i++) request(channels[0], 1, i, (words, at) => responses.push(words[at + 2]!))
    channels[0].publish()
    channels[1].poll()
    expect(inbox[1].map(([, , value]) => value)).toEqual([0, 1, 2, 3])
    for (let done = 0; done < 10; done++) {
      const [, ticket, value] = inbox[1][done]!
      respond(channels[1], 0, ticket!, value! * 100)
      channels[1].publish()
      channels[0].poll()
      channels[0].publish()
      channels[1].poll()
    }
    expect(responses).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9].map((value) => value * 100))
    expect([channels[0].hasUnsent(), channels[1].hasUnsent(), channels[0].hasMessages()]).toEqual([false, false, false])
  })

  test('a sleeping thread is woken once, when a message is published', () => {
    const { channels, sleep, woken } = pair()
    request(channels[0], 1, 1)
    sleep.fallAsleep(1)
    expect(woken).toEqual([])
    channels[0].publish()
    request(channels[0], 1, 2)
    channels[0].publish()
    expect(woken).toEqual([1])
  })

  test('a thread has news from when a message is published until it reads, also one that comes while it reads', () => {
    const { channels, inbox } = pair()
    request(channels[0], 1, 1, () => {
      send(channels[1], 0, 7)
      channels[1].publish()
    })
    expect([channels[0].hasUnsent(), channels[1].hasMessages()]).toEqual([true, false])
    channels[0].publish()
    expect([channels[0].hasUnsent(), channels[1].hasMessages()]).toEqual([false, true])
    channels[1].poll()
    expect(channels[1].hasMessages()).toBe(false)
    respond(channels[1], 0, inbox[1][0]![1]!, 0)
    channels[1].publish()
    channels[0].poll()
    expect([inbox[0], channels[0].hasMessages()]).toEqual([[], true])
    channels[0].poll()
    expect([inbox[0], channels[0].hasMessages()]).toEqual([[[UNCREDITED, 0, 7]], false])
  })
})

describe('messages without a credit', () => {
  test('block no request and no response, however many they are, and stay in order', () => {
    const { channels, inbox } = pair()
    for (let i = 0; i < 100; i++) send(channels[0], 1, i)
    expect(channels[0].hasUnsent()).toBe(true)
    let responded = 0
    for (let i = 0; i < CREDITS; i++) {
      request(channels[0], 1, 1000 + i, () => responded++)
      request(channels[1], 0, 2000 + i, () => responded++)
    }
    for (let round = 0; round < 40; round++) {
      for (const thread of [0, 1] as const) {
        channels[thread].publish()
        const other = channels[1 - thread]!
        other.poll()
        const box = inbox[(1 - thread) as 0 | 1]
        for (const message of box) if (message[0] === REQUEST) respond(other, thread, message[1]!, 0)
        inbox[(1 - thread) as 0 | 1] = box.map((message) => (message[0] === REQUEST ? [0, 0, 0] : message))
      }
    }
    expect(responded).toBe(2 * CREDITS)
    expect(inbox[1].filter(([kind]) => kind === UNCREDITED).map(([, , value]) => value)).toEqual(
      Array.from({ length: 100 }, (_, i) => i),
    )
    expect(channels[0].hasUnsent()).toBe(false)
  })

  test('no ring overflows and nothing is lost, whichever thread is slow', () => {
    for (let seed = 1; seed <= 30; seed++) {
      const random = seededRandom(seed)
      const { channels, inbox } = pair()
      const counts = { requested: 0, responded: 0, sent: 0 }
      const pending: [number[], number[]] = [[], []]
      const collect = () => {
        for (const thread of [0, 1] as const) {
          for (const [kind, ticket] of inbox[thread].splice(0)) {
            if (kind === REQUEST) pending[thread].push(ticket!)
            else counts.sent--
          }
        }
      }
      const step = (thread: 0 | 1, isLast: boolean) => {
        const other = 1 - thread
        const roll = isLast ? 3 + (random() % 3) : random() % 6
        if (roll === 0) {
          counts.requested++
          request(channels[thread], other, 0, () => counts.responded++)
        } else if (roll <= 2) {
          counts.sent++
          send(channels[thread], other, 0)
        } else if (roll === 3) channels[thread].poll()
        else if (roll === 4) channels[thread].publish()
        else if (pending[thread].length > 0) respond(channels[thread], other, pending[thread].shift()!, 0)
        collect()
      }
      for (let i = 0; i < 2000; i++) step((random() % 2) as 0 | 1, false)
      for (let i = 0; i < 20_000 && (counts.responded < counts.requested || counts.sent > 0); i++) {
        step((random() % 2) as 0 | 1, true)
      }
      expect(counts, `seed ${seed}`).toEqual({ requested: counts.requested, responded: counts.requested, sent: 0 })
    }
  })
})
