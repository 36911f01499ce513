// What a shard asks other brokers, over links that only seem to be there.
import { expect, test } from 'vitest'
import type { MetadataImage } from '../../src/metadata/image.ts'
import type { LinkUser } from '../../src/shard/inter-broker/broker-links.ts'
import { type BrokerRequest, BrokerRequests } from '../../src/shard/inter-broker/broker-requests.ts'

const question: BrokerRequest<string> = { apiKey: 18, apiVersion: 0, write: () => undefined, read: () => 'an answer' }

/** Broker 2 of a cluster, which takes questions and answers when `answer` is called. */
function stage() {
  const broker = { fenced: false, epoch: 7 }
  const brokers = {
    get: () => broker,
    isAlive: () => !broker.fenced,
    endPoint: () => ({ host: 'there', port: 9092 }),
  }
  let user!: LinkUser
  const link = { isReady: true, versionOf: () => 0, send: () => true, close: () => undefined }
  const questions = new BrokerRequests({
    image: { brokers } as unknown as MetadataImage,
    listenerName: 'PLAINTEXT',
    links: {
      open: (_host, _port, opener) => {
        user = opener
        return link
      },
    },
    nowMs: () => 0,
    wake: () => undefined,
  })
  return { broker, questions, answer: () => user.onAnswer(user.reader, 0) }
}

test('a broker that lives answers', async () => {
  const { questions, answer } = stage()
  const asked = questions.ask(2, question)
  questions.run(0)
  answer()
  expect(await asked).toBe('an answer')
})

test('nobody waits for a broker that has ended, or has started again since it was asked', async () => {
  const { broker, questions, answer } = stage()
  const first = questions.ask(2, question)
  questions.run(0)
  broker.fenced = true
  questions.run(1)
  expect(await first).toBeNull()
  broker.fenced = false
  const second = questions.ask(2, question)
  questions.run(2)
  broker.epoch = 8
  questions.run(3)
  expect(await second).toBeNull()
  const third = questions.ask(2, question)
  questions.run(4)
  answer()
  expect(await third).toBe('an answer')
})
