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
