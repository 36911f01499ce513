import { expect, test } from 'vitest'
import { LimitedLog } from '../../../src/base/observe/limited-log.ts'
import { createLog } from '../../../src/base/observe/log.ts'
import type { Connection } from '../../../src/server/net/connection.ts'
import { Introductions } from '../../../src/server/net/introductions.ts'

const PRODUCE = 0
const FETCH = 1
const METADATA = 3
const API_VERSIONS = 18

function stage() {
  const lines: Record<string, unknown>[] = []
  const log = createLog({
    level: 'info',
    thread: 'shard-0',
    stream: { write: (line) => void lines.push(JSON.parse(line)) },
  })
  const limited = new LimitedLog(log, 10, () => 0)
  return { lines, introductions: new Introductions(limited) }
}

function connection(clientSoftware = 'librdkafka 2.8.0'): Connection {
  return {
    listenerName: 'INSIDE',
    clientSoftware,
    peer: '127.0.0.1:5',
    versions: [],
    isIntroduced: false,
  } as unknown as Connection
}

test('a client is logged at its first request beyond ApiVersions and Metadata, with the versions used so far', () => {
  const { lines, introductions } = stage()
  const client = connection()
  introductions.onRequest(client, API_VERSIONS, 4, 'shop')
  introductions.onRequest(client, METADATA, 12, 'shop')
  expect([lines.length, client.isIntroduced]).toEqual([0, false])
  introductions.onRequest(client, PRODUCE, 10, 'shop')
  expect(client.isIntroduced).toBe(true)
  expect(lines).toMatchObject([
    {
      msg: 'a client begins',
      clientSoftware: 'librdkafka 2.8.0',
      clientId: 'shop',
      listener: 'INSIDE',
      peer: '127.0.0.1:5',
      versions: ['ApiVersions 4', 'Metadata 12', 'Produce 10'],
    },
  ])
})

test('names are truncated, the list of versions is bounded, and an unknown API key is ignored', () => {
  const { lines, introductions } = stage()
  const client = connection('x'.repeat(1000))
  for (let i = 0; i < 100; i++) introductions.onRequest(client, METADATA, 12, null)
  introductions.onRequest(client, 99, 0, null)
  expect([client.versions.length, client.isIntroduced]).toEqual([4, false])
  introductions.onRequest(client, FETCH, 12, 'y'.repeat(1000))
  expect(client.versions.at(-1)).toBe('Fetch 12')
  expect(lines).toMatchObject([{ clientSoftware: 'x'.repeat(128), clientId: 'y'.repeat(128) }])
})
