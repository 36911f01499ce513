// A broker with default settings stores a commit of several megabytes as a whole, and refuses a longer one as a whole.
import { expect, onTestFinished, test, vi } from 'vitest'
import { apis, Client } from '../../../src/apps/node-api/index.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { commitOffsets } from '../../../src/client/offset-requests.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'

type Package = typeof import('../../../src/index.ts')
const { Broker } = (await import(new URL('../../../dist/esm/index.js', import.meta.url).href)) as Package

/** Each offset's record repeats the id, so a thousand take almost 8 MiB. */
const GROUP = 'g'.repeat(8000)
const PATIENTLY = { timeout: 30_000 }

async function withBroker(directory: string, use: (client: Client) => Promise<void>): Promise<void> {
  const broker = await Broker.start({
    settings: { 'log.dirs': directory },
    topics: [{ name: 'orders', partitions: 1100 }],
  })
  const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  try {
    await client.request(apis.findCoordinator, { key: GROUP, keyType: 0, coordinatorKeys: [GROUP] })
    await use(client)
  } finally {
    client.close()
    await broker.close()
  }
}

/** Resolves to the error codes that occur. */
async function commit(client: Client, partitionCount: number, newOffset: number): Promise<number[]> {
  const offsets = Array.from({ length: partitionCount }, (_, partition) => ({ topic: 'orders', partition, newOffset }))
  const [topic] = await commitOffsets(client, GROUP, offsets)
  return [...new Set(topic!.partitions.map(({ errorCode }) => errorCode))]
}

async function committed(client: Client): Promise<number[] | undefined> {
  const groups = [{ groupId: GROUP, memberId: null, memberEpoch: -1, topics: null }]
  const response = await client.request(apis.offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
  return response.groups[0]!.topics[0]?.partitions.map(({ committedOffset }) => committedOffset)
}

test("a partition's first commit may be long, and a restart finds it", async () => {
  const directory = temporaryDirectory('commits')
  onTestFinished(() => removeDirectory(directory))
  await withBroker(directory, async (client) => {
    await vi.waitFor(async () => expect(await commit(client, 1000, 7)).toEqual([ErrorCode.None]), PATIENTLY)
    expect(await commit(client, 1040, 8)).toEqual([ErrorCode.InvalidCommitOffsetSize])
    expect(await commit(client, 1100, 9)).toEqual([ErrorCode.InvalidCommitOffsetSize])
  })
  await withBroker(directory, (client) =>
    vi.waitFor(async () => expect(await committed(client)).toEqual(Array(1000).fill(7)), PATIENTLY),
  )
})
