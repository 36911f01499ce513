// A build that lacks a feature refuses the topics that have its travelling state.
import { expect, test } from 'vitest'
import type { Client } from '../../../src/client/client.ts'
import { travellingStatesOf } from '../../../src/services/transfer/travelling.ts'

const [refusing] = travellingStatesOf([])
const REFUSAL = 'it has a growth, which this build of millrace cannot keep'

/** This broker has one topic with the state, and one without. */
const broker = {
  supports: () => true,
  async request(_: unknown, { call }: { call: Buffer }) {
    const { topics } = JSON.parse(call.toString()).argument as { topics: string[] }
    const result = topics.map((topic) => ({ topic, growth: topic === 'grown' ? { steps: [] } : null }))
    return { callResult: Buffer.from(JSON.stringify({ result })) }
  },
} as unknown as Client

test('only a topic with such state cannot be followed or saved', async () => {
  const counts = new Map([
    ['grown', 2],
    ['plain', 1],
  ])
  expect([...(await refusing!.follow((send) => send(broker), broker, counts))]).toEqual([
    ['grown', { obstacle: REFUSAL }],
  ])
  const read = (name: string) => refusing!.read(broker, [{ name, topicId: '', partitions: 1 }])
  expect(await read('plain')).toEqual(new Map())
  await expect(read('grown')).rejects.toThrow(`grown: ${REFUSAL}`)
})

test('stored state is kept until its restore, which fails', async () => {
  const state = refusing!.merge([undefined, { steps: [] }], 2)
  expect(state).toEqual({ steps: [] })
  const restored = refusing!.restore(state, {
    client: broker,
    topic: 'grown',
    records: 'kept',
    retry: (each) => each(),
  })
  await expect(restored).rejects.toThrow(`grown: ${REFUSAL}`)
})
