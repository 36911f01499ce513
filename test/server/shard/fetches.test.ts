import { expect, test } from 'vitest'
import type { FetchCall } from '../../../src/server/api/01-fetch.ts'
import { Fetches, type FetchesOptions } from '../../../src/server/shard/fetch/fetches.ts'

test('a fetch without memory for its response retries once a tick, so that memory can become free', () => {
  const fetches = new Fetches({ shardIndex: 0 } as FetchesOptions)
  let tries = 0
  const call = {
    resume: () => {
      if (++tries < 10) fetches.resumeLater(call as FetchCall)
    },
  }
  fetches.resumeLater(call as FetchCall)
  fetches.run()
  expect(tries).toBe(1)
  expect(fetches.hasMore).toBe(true)
  fetches.run()
  expect(tries).toBe(2)
})

test('a waiting follower fetch ends when this broker leads another partition, so that the next one lists it', () => {
  const fetches = new Fetches({ shardIndex: 0, nodeId: 1 } as FetchesOptions)
  const ledBy = (leader: number) => ({ partitions: [{ leader }] }) as never
  const ended: string[] = []
  for (const name of ['follower', 'consumer']) {
    const call = { isPollingFollower: name === 'follower', deadlineMs: 20_000, onDeadline: () => ended.push(name) }
    fetches.addDeadline(call as unknown as FetchCall)
  }
  fetches.partitionChanged(ledBy(2), 0)
  expect(ended).toEqual([])
  fetches.partitionChanged(ledBy(1), 0)
  expect(ended).toEqual(['follower'])

  // The follower may hear of the change only after it has sent its next fetch.
  expect(fetches.followerWaitMsMax).toBe(20)
  fetches.nowMs = 1000
  expect(fetches.followerWaitMsMax).toBe(60_000)
})
