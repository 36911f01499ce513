// The mechanisms under all routing. The failovers of whole commands are in test/apps/cli.

import { getEventListeners } from 'node:events'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Polling } from '../../src/apps/cli/polling.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { Client, isRequestFailure, RefusedError } from '../../src/client/client.ts'
import { AuthenticationError, ConnectionError } from '../../src/client/connection.ts'
import { firstToRespond } from '../../src/client/routing/connections.ts'
import { metadataOf, soleAddressOf } from '../../src/client/routing/metadata.ts'
import { NodeLink } from '../../src/client/routing/node-link.ts'
import { pause, retrying } from '../../src/client/routing/retries.ts'
import { Router } from '../../src/client/routing/router.ts'
import { TopicLeaders } from '../../src/client/routing/topic-leaders.ts'
import { TestBroker } from '../kit/test-broker.ts'

const HOUR_MS = 3_600_000
const lost = new ConnectionError('lost')
const three = [1, 2, 3].map((port) => ({ host: 'unused', port }))
const itself = async (client: Client) => client

async function startBroker() {
  const broker = await TestBroker.start()
  onTestFinished(() => broker.destroy())
  return { address: { host: '127.0.0.1', port: broker.port }, tls: null, login: null }
}

test('retries end with a success, with an error that the policy does not name, or with the timeout', async () => {
  const policy = { timeoutMs: HOUR_MS, backoffMsMin: 1, mayRetry: isRequestFailure }
  expect(await retrying(policy, vi.fn().mockRejectedValueOnce(lost).mockResolvedValue('done'))).toBe('done')
  const write = vi.fn().mockRejectedValue(lost)
  await expect(retrying({ ...policy, mayRetry: () => false }, write)).rejects.toBe(lost)
  expect(write).toHaveBeenCalledOnce()
  await expect(retrying({ ...policy, timeoutMs: 5 }, write)).rejects.toBe(lost)
})

test('a pause ends with its signal, and leaves no listener', async () => {
  const ending = new AbortController()
  await pause(0, ending.signal)
  expect(getEventListeners(ending.signal, 'abort')).toEqual([])
  const begun = pause(HOUR_MS, ending.signal)
  ending.abort()
  await Promise.all([begun, pause(HOUR_MS, ending.signal)])
})

test('a broker that hangs does not hold up the next, and none is tried after a response', async () => {
  const attempt = vi.fn().mockResolvedValue('second')
  attempt.mockReturnValueOnce(new Promise(() => undefined))
  expect(await firstToRespond(three, 1, attempt)).toBe('second')
  expect(attempt).toHaveBeenCalledTimes(2)
})

test('an error response is reported before lost connections, and a final error at once', async () => {
  const refused = new RefusedError(ErrorCode.LeaderNotAvailable, null)
  const attempt = ({ port }: { port: number }) => Promise.reject(port === 2 ? refused : lost)
  await expect(firstToRespond(three, HOUR_MS, attempt)).rejects.toBe(refused)
  await expect(firstToRespond(three, HOUR_MS, attempt, () => true)).rejects.toBe(lost)
})

test('topics of one router abandon only their own requests, and a closed router sends none', async () => {
  const router = new Router([(await startBroker()).address], { clientId: 'test', notify() {}, closedMessage: 'over' })
  onTestFinished(() => router.close())
  const one = new TopicLeaders(router, 'one', 'producer')
  const other = new TopicLeaders(router, 'other', 'producer')
  for (const each of [one, other]) await each.open(() => undefined)
  const leaderOf = (topic: TopicLeaders) => topic.retryAtLeader(0, router.closed, itself)
  const abandoned = await leaderOf(one)
  const kept = await leaderOf(other)
  one.abandon(one.leadershipOf(0).leaderId)
  await abandoned.ended
  expect(await leaderOf(other)).toBe(kept)
  router.close()
  await kept.ended
  await expect(leaderOf(other)).rejects.toThrow('over')
})

test('a link closes when its identity changes', async () => {
  const route = await startBroker()
  const link = new NodeLink(route, {})
  const client = await link.connections.call(route.address, itself, HOUR_MS)
  const login = { mechanism: 'PLAIN', username: 'node', password: 'new' } as const
  expect(link.renewed({ ...route, login }).route.login).toBe(login)
  await client.ended
})

test('a command that keeps running never goes on in another cluster', async () => {
  const own = await TestBroker.start()
  const ownAddress = { host: '127.0.0.1', port: own.port }
  const stranger = await startBroker()
  const polling = new Polling([ownAddress, stranger.address])
  try {
    polling.putLast((await polling.use(itself)).address)
    expect((await polling.use(itself)).address).toEqual(ownAddress)
  } finally {
    await own.destroy()
  }
  await expect(polling.use(itself)).rejects.toThrow('a broker of another cluster responds')
})

test('a command that keeps running skips a broker that rejects its login', async () => {
  const { address } = await startBroker()
  const connect = vi.spyOn(Client, 'connect').mockRejectedValueOnce(new AuthenticationError('the user is unknown'))
  onTestFinished(() => connect.mockRestore())
  const polling = new Polling([{ host: '127.0.0.1', port: 1 }, address])
  expect((await polling.use(itself)).address).toEqual(address)
})

test('the bootstrap broker stands in for the only broker that it lists, unless that is another node', async () => {
  const { address } = await startBroker()
  const client = await Client.connect(address)
  onTestFinished(() => client.close())
  const response = await metadataOf(client, [])
  const [own] = response.brokers
  const listing = (nodeId: number) => ({ ...response, brokers: [{ ...own!, nodeId, host: 'advertised.invalid' }] })
  expect(await soleAddressOf(client, listing(own!.nodeId + 1))).toBeNull()
  expect(await soleAddressOf(client, listing(own!.nodeId))).toEqual(address)
})
