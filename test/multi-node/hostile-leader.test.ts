// A quorum leader sends invalid data. None of it reaches the log, and the node keeps fetching.
import { expect, test } from 'vitest'
import { realDisk } from '../../src/base/lib/real-env.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import type { FetchRequest, QuorumRequest, QuorumResponse } from '../../src/cluster/raft/machine/quorum-messages.ts'
import { QUORUM_TIMES } from '../../src/cluster/raft/quorum-start.ts'
import { MetadataEncoder } from '../../src/cluster/raft/store/record-codec.ts'
import { snapshotName, writeSnapshot } from '../../src/cluster/raft/store/snapshot.ts'
import { apiVersions } from '../../src/server/api/18-api-versions.ts'
import { openGate } from '../../src/server/api/gate.ts'
import { quorumApis } from '../../src/server/api/quorum.ts'
import { ApiTable } from '../../src/server/api/table.ts'
import { ControllerPort } from '../../src/server/broker/control/controller-port.ts'
import { crc32c } from '../cluster/raft/crc32c.ts'
import { CLUSTER_ID } from '../kit/settings.ts'
import { TestQuorum, topics } from './quorum-nodes.ts'

type Reply = (request: QuorumRequest) => object

/** Starts node 9, which claims to lead in epoch 1 and sends these responses in order. */
async function startLeader(quorum: TestQuorum, replies: Reply[]) {
  const leaderEndpoints: { name: string; host: string; port: number }[] = []
  const state = { error: ErrorCode.None, epoch: 1, leaderId: 9, leaderEndpoints }
  const nothing = {
    highWatermark: 0,
    diverging: null,
    snapshot: null,
    batches: [],
    recordsFrom: -1,
    records: new Uint8Array(),
  }
  const port = await ControllerPort.listen(
    { host: '127.0.0.1', port: 0 },
    {
      cluster: { clusterId: CLUSTER_ID, listenerName: 'CONTROLLER' },
      quorum: {
        async handle(request) {
          if (request.epoch === 0) {
            return { type: 'fetch', ...state, ...nothing, error: ErrorCode.FencedLeaderEpoch } as QuorumResponse
          }
          const reply = replies.shift()
          quorum.notify()
          // Further requests get no response.
          if (reply === undefined) return new Promise(() => undefined)
          return { type: request.type, ...state, ...nothing, ...reply(request) } as QuorumResponse
        },
      },
      apis: new ApiTable('controller', [], [apiVersions], quorumApis()),
      gate: openGate,
      features: () => ({ supportedFeatures: [], finalizedFeaturesEpoch: -1, finalizedFeatures: [] }),
      handle: () => Promise.reject(new Error('there are no other APIs here')),
      onProblem: () => undefined,
      requestBytesMax: 1 << 20,
      connectionsMax: 10,
      bytesInFlightMax: 1 << 20,
      idleMsMax: 60_000,
    },
  )
  leaderEndpoints.push({ name: 'CONTROLLER', host: '127.0.0.1', port: port.port })
  return { port, endpoints: leaderEndpoints }
}

function batch(baseOffset: number, name: string, epoch = 1): Uint8Array {
  const encoder = new MetadataEncoder(crc32c)
  encoder.begin(baseOffset, epoch)
  for (const record of topics(name)) encoder.add(record, 0)
  return encoder.finish().slice()
}

function corrupted(bytes: Uint8Array, at: number): Uint8Array {
  const copy = bytes.slice()
  copy[at]! ^= 1
  return copy
}

test('corrupt, misplaced and truncated batches are not written, and intact ones are', async () => {
  await using quorum = await TestQuorum.of(0)
  const records = (...batches: Uint8Array[]): Reply => {
    const records = Buffer.concat(batches)
    return () => ({ records, highWatermark: 100 })
  }
  const whole = batch(0, 'a')
  const replies = [
    records(corrupted(whole, whole.length - 1)),
    // These corrupt the length and the record count.
    records(corrupted(whole, 11)),
    records(corrupted(whole, 60)),
    records(batch(5, 'misplaced')),
    records(batch(0, 'of a later leader', 7)),
    records(Buffer.alloc(500)),
  ]
  const honest: Reply = (request) => {
    if ((request as FetchRequest).offset === 0)
      return records(whole, batch(1, 'b'), batch(2, 'truncated').subarray(0, 70))(request)
    return records(batch(2, 'c'))(request)
  }
  // After a bad response the node also tries the bootstrap servers, which are the same leader here.
  const { port, endpoints } = await startLeader(quorum, [...replies, ...Array(20).fill(honest)])
  const node = quorum.add(2)
  await node.start({ cluster: { staticVoters: null, bootstrap: endpoints, endpoints: [], isVoter: false } })
  await quorum.until(() => node.names.length === 3)
  expect(node.names).toEqual(['a', 'b', 'c'])
  await expect.poll(() => node.problems.filter((what) => what.includes('sent')).length).toBeGreaterThanOrEqual(3)
  await node.kill()
  await port.close()
})

test('during the backoff from its leader, a node does not fetch from the bootstrap server without a pause', async () => {
  await using quorum = await TestQuorum.of(0)
  const reply = (baseOffset: number) => () => ({ records: batch(baseOffset, 'a'), highWatermark: 1 })
  const replies = [reply(5), ...Array(10).fill(reply(0))]
  const { port, endpoints } = await startLeader(quorum, replies)
  const node = quorum.add(2)
  await node.start({
    cluster: { staticVoters: null, bootstrap: endpoints, endpoints: [], isVoter: false },
    times: { ...QUORUM_TIMES, retryMs: 200 },
  })
  await quorum.until(() => node.names.length > 0 || replies.length === 0)
  expect(node.names).toEqual(['a'])
  await node.kill()
  await port.close()
})

test('a corrupt snapshot is fetched again, and the log stays until one is intact', async () => {
  await using quorum = await TestQuorum.of(0)
  const id = { endOffset: 50, epoch: 1 }
  await writeSnapshot(realDisk, quorum.folder, id, { records: topics('x', 'y'), voters: null }, crc32c, 0)
  const file = await realDisk.open(`${quorum.folder}/${snapshotName(id)}`, 'read')
  const bytes = new Uint8Array(await file.size())
  await file.read(bytes, 0)
  await file.close()
  const snapshot: Reply = () => ({ snapshot: id })
  const piece =
    (from: number, to: number, all: Uint8Array = bytes): Reply =>
    () => ({ id, size: bytes.length, position: from, bytes: all.subarray(from, to) })
  const replies = [
    () => ({ records: batch(0, 'a'), highWatermark: 1 }),
    snapshot,
    piece(0, bytes.length, corrupted(bytes, bytes.length >> 1)),
    snapshot,
    piece(0, 100),
    piece(100, bytes.length),
    () => ({ records: batch(50, 'b'), highWatermark: 51 }),
  ]
  const { port, endpoints } = await startLeader(quorum, replies)
  const node = quorum.add(2)
  await node.start({ cluster: { staticVoters: null, bootstrap: endpoints, endpoints: [], isVoter: false } })
  await quorum.until(() => node.names.includes('b'))
  expect(node.names).toEqual(['x', 'y', 'b'])
  expect(node.problems).toContainEqual(expect.stringContaining('snapshot cannot be loaded'))
  await node.kill()
  await port.close()
})
