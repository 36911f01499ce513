import { expect, test } from 'vitest'
import type { FetchCall } from '../../../src/server/api/01-fetch.ts'
import type { Connection } from '../../../src/server/net/connection.ts'
import { Leases } from '../../../src/server/net/leases.ts'

test('a connection that holds responses for long is found, however many others do', () => {
  const leases = new Leases()
  for (let number = 0; number < 10; number++) {
    const sinceMs = number === 5 ? 2000 : 1000
    leases.lend(leases.issue(), {} as FetchCall, { number } as Connection, sinceMs)
  }
  leases.end(3)
  const older = () => {
    const found: number[] = []
    leases.forEachOlder(1500, 4, ({ number }) => found.push(number))
    return found
  }
  expect([older(), older(), older()]).toEqual([
    [0, 1, 2, 4],
    [6, 7, 8, 9],
    [0, 1, 2, 4],
  ])
})
