// The controller listener and its untrusted clients: slow, hostile, unauthorized, or of another version.
import { connect, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { readApiVersionsResponse, writeApiVersionsRequest } from '../../../src/base/wire/generated/18-api-versions.ts'
import { Client, RefusedError } from '../../../src/client/client.ts'
import { Connection } from '../../../src/client/connection.ts'
import type { QuorumRequest, QuorumResponse, VoteRequest } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import { sentApiOf } from '../../../src/cluster/raft/messages/quorum-apis.ts'
import { vote } from '../../../src/cluster/raft/messages/vote.ts'
import { Gate, openGate } from '../../../src/server/api/gate.ts'
import { controllerApis } from '../../../src/server/api/table.ts'
import { ControllerPort, type ControllerPortOptions } from '../../../src/server/broker/control/controller-port.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { Strict } from '../api/strict-authorizer.ts'

const LISTENER = 'CONTROLLER'
const cluster = { clusterId: 'a cluster', listenerName: LISTENER }
const request: VoteRequest = {
  type: 'vote',
  epoch: 4,
  candidate: { id: 2, directoryId: uuid(2) },
  voter: null,
  lastEpoch: 3,
  endOffset: 17,
  isPreVote: true,
}

let port: ControllerPort
const problems: string[] = []
/** The quorum requests that wait for a response. */
const pending: { request: QuorumRequest; respond: (isGranted: boolean) => void }[] = []
const sockets: Socket[] = []

async function listen(options: Partial<ControllerPortOptions> = {}): Promise<{ host: string; port: number }> {
  port = await ControllerPort.listen(
    { host: '127.0.0.1', port: 0 },
    {
      cluster,
      quorum: {
        handle: (request) =>
          new Promise<QuorumResponse>((resolve) => {
            const base = { error: ErrorCode.None, epoch: 4, leaderId: -1, leaderEndpoints: [] }
            pending.push({ request, respond: (isGranted) => resolve({ type: 'vote', ...base, isGranted }) })
          }),
      },
      apis: controllerApis,
      gate: openGate,
      features: () => ({
        supportedFeatures: [{ name: 'kraft.version', minVersion: 0, maxVersion: 1 }],
        finalizedFeaturesEpoch: 7,
        finalizedFeatures: [],
      }),
      handle: async ({ apiKey, apiVersion, body }) => ({
        body: Uint8Array.of(apiKey, apiVersion, ...body),
        decodeError: null,
      }),
      onProblem: (what) => problems.push(what),
      requestBytesMax: 1 << 20,
      connectionsMax: 3,
      bytesInFlightMax: 1 << 20,
      idleMsMax: 60_000,
      ...options,
    },
  )
  return { host: '127.0.0.1', port: port.port }
}

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  await port.close()
  problems.length = 0
  pending.length = 0
})

/** Resolves when a request has arrived. */
async function arrived(count: number): Promise<void> {
  while (pending.length < count) await new Promise(setImmediate)
}

function dial(address: { host: string; port: number }): Socket {
  const socket = connect(address)
  socket.on('error', () => undefined)
  sockets.push(socket)
  return socket
}

const closed = (socket: Socket) => new Promise((resolve) => socket.once('close', resolve))

const voteApi = {
  ...vote.api,
  write: (writer: Parameters<typeof vote.writeRequest>[0], version: number, pending: VoteRequest) =>
    vote.writeRequest(writer, version, pending, cluster),
  read: (reader: Parameters<typeof vote.readResponse>[0], version: number) =>
    vote.readResponse(reader, version, cluster),
}

test('ApiVersions lists the APIs of the quorum and of the handlers', async () => {
  const connection = await Connection.open(await listen(), 'a test', 5000)
  const software = { clientSoftwareName: 'a-test', clientSoftwareVersion: '1', clusterId: null, nodeId: -1 }
  for (const version of [0, 3, 4]) {
    const reader = await connection.request(18, version, (writer) => writeApiVersionsRequest(writer, version, software))
    const response = readApiVersionsResponse(reader, version)
    expect(response.apiKeys.map(({ apiKey }) => apiKey)).toEqual([
      1, 17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 49, 50, 51, 52, 53, 54, 55, 56, 57,
      58, 59, 60, 62, 63, 64, 67, 70, 73, 80, 81, 82, 94,
    ])
    expect(response.supportedFeatures.length).toBe(version === 4 ? 1 : 0)
  }
  const reader = await connection.request(18, 99, () => undefined)
  expect(readApiVersionsResponse(reader, 0)).toMatchObject({ errorCode: ErrorCode.UnsupportedVersion })
  connection.close()
})

test('responses come in request order, whichever is ready first', async () => {
  const client = await Client.connect(await listen())
  const order: boolean[] = []
  const responses = [true, false, true].map(() =>
    client.request(voteApi, request).then(({ isGranted }) => order.push(isGranted)),
  )
  await arrived(3)
  expect(pending[0]!.request).toEqual(request)
  pending[2]!.respond(true)
  pending[1]!.respond(false)
  pending[0]!.respond(true)
  await Promise.all(responses)
  expect(order).toEqual([true, false, true])
  client.close()
})

test('a request from another cluster is rejected before it reaches the quorum', async () => {
  const client = await Client.connect(await listen())
  const other = {
    ...voteApi,
    write: (writer: Parameters<typeof vote.writeRequest>[0], version: number, pending: VoteRequest) =>
      vote.writeRequest(writer, version, pending, { ...cluster, clusterId: 'another' }),
  }
  expect((await client.request(other, request)).error).toBe(ErrorCode.InconsistentClusterId)
  expect(pending).toEqual([])
  client.close()
})

const replica = { id: 2, directoryId: uuid(2) }
const leader = { epoch: 4, leaderId: 2, leaderEndpoints: [] }
const voter = { ...replica, endpoints: [{ name: LISTENER, host: 'host2', port: 9093 }] }
const change = { type: 'change-voters', voter, respondsAtOnce: false } as const

test.each<[string, string, QuorumRequest]>([
  ['Vote', 'ClusterAction', request],
  ['BeginQuorumEpoch', 'ClusterAction', { type: 'begin-epoch', ...leader, voter: null }],
  ['EndQuorumEpoch', 'ClusterAction', { type: 'end-epoch', ...leader, preferred: [] }],
  [
    'Fetch',
    'ClusterAction',
    { type: 'fetch', epoch: 4, replica, offset: 0, lastEpoch: 0, highWatermark: 0, waitMs: 0 },
  ],
  [
    'FetchSnapshot',
    'ClusterAction',
    { type: 'fetch-snapshot', epoch: 4, replica, id: { endOffset: 1, epoch: 1 }, position: 0, bytesMax: 1 },
  ],
  ['UpdateRaftVoter', 'ClusterAction', { ...change, change: 'update' }],
  ['AddRaftVoter', 'Alter', { ...change, change: 'add' }],
  ['RemoveRaftVoter', 'Alter', { ...change, change: 'remove' }],
])('%s reaches the quorum only with %s on the cluster', async (_name, operation, sent) => {
  const allowed = new Set<string>()
  const authorizer = new Strict()
  const gate = new Gate({
    allows: (caller, ...what) => authorizer.allows(caller, ...what) || allowed.has(caller.clientId),
    allowsSome: () => false,
  })
  const connection = await Connection.open(await listen({ gate }), 'node-2', 5000)
  const messages = sentApiOf(sent)
  const { key, maxVersion } = messages.api
  const send = () =>
    connection.request(key, maxVersion, (writer) => messages.writeRequest(writer, maxVersion, sent, cluster))
  expect(messages.readResponse(await send(), maxVersion, cluster).error).toBe(ErrorCode.ClusterAuthorizationFailed)
  // The listener first asks whether the caller is a node.
  const checks = [...new Set(['ClusterAction', operation])].map((each) => `${each} Cluster kafka-cluster`)
  expect([authorizer.asked, pending]).toEqual([checks, []])
  allowed.add('node-2')
  const waiting = send()
  await arrived(1)
  expect(pending[0]!.request.type).toBe(sent.type)
  connection.close()
  await expect(waiting).rejects.toThrow()
})

test('other requests reach their handler without their header', async () => {
  const connection = await Connection.open(await listen(), 'a test', 5000)
  const reader = await connection.request(60, 1, (writer) => writer.writeRaw(Uint8Array.of(5, 6)))
  expect([...reader.bytes.subarray(reader.position)]).toEqual([60, 1, 5, 6])
  connection.close()
})

test('an unserved or malformed request closes the connection', async () => {
  const address = await listen()
  const connection = await Connection.open(address, 'a test', 5000)
  await expect(connection.request(3, 1, () => undefined)).rejects.toThrow('closed the connection')
  await expect(
    Client.connect(address).then((client) => client.request({ ...voteApi, key: 3, name: 'Metadata' }, request)),
  ).rejects.toThrow(RefusedError)
  for (const bytes of [
    [0x47, 0x45, 0x54, 0x20, 0x2f],
    [0xff, 0xff, 0xff, 0xff],
    // A first request of 64 KiB and one byte.
    [0, 1, 0, 1],
    [0, 0, 0, 0],
    [0, 0, 0, 8, 0, 52, 0, 2, 0, 0, 0, 1],
  ]) {
    const socket = dial(address)
    socket.write(Uint8Array.from(bytes))
    await closed(socket)
  }
  expect(problems).toHaveLength(6)
})

test('a connection above the limit is rejected', async () => {
  const address = await listen()
  const clients = await Promise.all([1, 2, 3].map(() => Client.connect(address)))
  await closed(dial(address))
  expect(problems).toEqual([expect.stringContaining('rejected')])
  for (const client of clients) client.close()
})

test('an address with a limit of 0 is rejected', async () => {
  await closed(dial(await listen({ isShutOut: (address) => address === '127.0.0.1' })))
  expect(problems).toEqual(['a connection from 127.0.0.1 was rejected: max.connections.per.ip is 0 for it'])
})

test('reading pauses while too many bytes are in flight, and then resumes', async () => {
  const address = await listen({ bytesInFlightMax: 3000 })
  const client = await Client.connect(address)
  const responses: Promise<unknown>[] = []
  // Each takes 1 KiB at least.
  for (const count of [1, 2, 3]) {
    responses.push(client.request(voteApi, request))
    await arrived(count)
  }
  responses.push(client.request(voteApi, request))
  // Meanwhile another client's first request is still served.
  const other = await Client.connect(address)
  other.close()
  expect(pending).toHaveLength(3)
  for (const { respond } of pending) respond(true)
  await arrived(4)
  pending[3]!.respond(true)
  await Promise.all(responses)
  client.close()
})
