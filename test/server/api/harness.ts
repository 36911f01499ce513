// Calls a handler as a connection does: the request as bytes in, the response as bytes out, in a given version.

import { NO_DAMAGE } from '../../../src/base/model/damage.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NO_LINKS } from '../../../src/base/model/health/links.ts'
import { randomUuid } from '../../../src/base/model/uuid.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { ProducerIdPool } from '../../../src/cluster/controller/producer-id-pool.ts'
import type { ControllerSettings } from '../../../src/cluster/controller/state.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { noQuotas } from '../../../src/cluster/quota/quotas.ts'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import type {
  AdvertisedApi,
  ControlApi,
  ControlContext,
  HandledApi,
  RequestContext,
  ShardApi,
  ShardContext,
} from '../../../src/server/api/define-api.ts'
import { Gate } from '../../../src/server/api/gate.ts'
import { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import { callerNamed } from '../../base/model/callers.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'

export const caller = callerNamed('shop')

export function decode<T>(
  bytes: Uint8Array,
  read: (reader: Reader, version: number) => T,
  version: number,
  budgetBytes = 1_000_000,
): T {
  const reader = new Reader()
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  reader.reset(bytes, view, 0, bytes.length, budgetBytes)
  const value = read(reader, version)
  if (reader.remaining !== 0) throw new Error(`${reader.remaining} bytes are left`)
  return value
}

/**
 * Passes a decoded request through a gate that has the context's authorizer. The context is the one that the API's test
 * made for it.
 */
export function serve<Request, Response>(
  api: ShardApi<Request, Response> | ControlApi<Request, Response>,
  request: Request,
  context: object,
): Promise<Response> {
  const known = context as RequestContext
  return new Gate(known.authorizer).serve(api as HandledApi<Request, Response, RequestContext>, request, known)
}

/** A client of one API. */
export function client<Request, Response>(api: ShardApi<Request, Response> | ControlApi<Request, Response>) {
  return async (version: number, request: Request, context: object): Promise<Response> => {
    const sent = new Writer()
    api.writeRequest(sent, version, request)
    const received = decode(sent.written().slice(), api.readRequest, version)
    const encoded = new Writer()
    api.writeResponse(encoded, version, await serve(api, received, { ...context, apiVersion: version }))
    return decode(encoded.written().slice(), api.readResponse, version)
  }
}

export function versionsOf(api: AdvertisedApi, from = api.minVersion): number[] {
  return Array.from({ length: api.maxVersion - from + 1 }, (_, index) => from + index)
}

export function imageOf(...records: MetadataRecord[]): MetadataImage {
  const image = new MetadataImage()
  image.apply({ offset: records.length - 1, epoch: 1, records })
  return image
}

/** The context for APIs that are served from the image alone, without partitions or other shards. */
export function shardContext(image: MetadataImage, change: Partial<ShardContext> = {}): ShardContext {
  const context: Partial<ShardContext> = {
    caller,
    authorizer: allowAll,
    image,
    nodeId: 1,
    clusterId: 'the-cluster',
    advertisedApis: [],
    kraftVersion: () => 0,
    requestPolicies: [],
    onTopicNamed: () => undefined,
    hangUp: () => undefined,
    isShown: (brokerId) => image.brokers.isAlive(brokerId),
    createTopics: null,
    async runSteps(steps) {
      while (!steps.next().done);
    },
    keepBytes(bytes) {
      const copy = bytes.slice()
      return (writer) => writer.writeRaw(copy)
    },
    ...change,
  }
  return context as ShardContext
}

/** The context for APIs that the controller decides. The controller starts from the image, and nothing is written. */
export function controlOf(
  image: MetadataImage,
  change: Partial<ControllerSettings> = {},
): Pick<ControlContext, 'submit' | 'balancer'> {
  const settings = {
    partitionCountDefault: 1,
    replicationFactorDefault: 1,
    deleteTopicEnable: true,
    partitionsPerCommandMax: 1000,
    ...change,
  }
  const controller = new Controller(settings, 1, image.copy(), image.offset + 1, 0)
  return {
    balancer: () => null,
    submit: async (type, command) => {
      const { result } = controller.execute(type, command, 0)
      while (controller.isUnfinished) controller.nextPart()
      return result
    },
  }
}

/** A node with one broker on a disk in memory. */
export async function controlContext(
  change: Partial<ControlContext> = {},
  deleteTopicEnable = true,
): Promise<ControlContext> {
  const env = fakeEnv(new FakeDisk(), 1)
  const plane = await ControlPlane.start({
    env,
    logDirectory: '/data',
    nodeId: 1,
    directoryId: uuid(1),
    clusterId: 'test',
    crc32c,
    settings: {
      partitionCountDefault: 3,
      replicationFactorDefault: 1,
      deleteTopicEnable,
      partitionsPerCommandMax: 1000,
    },
  })
  const registration = {
    brokerId: 1,
    incarnationId: uuid(2),
    endPoints: [],
    features: featureRanges(),
    rack: null,
    logDirs: [uuid(1)],
  }
  const registered = await plane.submit('register-broker', registration)
  if (registered.error !== null) throw new Error(registered.error.message)
  const { brokerEpoch } = registered
  await plane.submit('renew-leaderships', { brokerId: 1 })
  await plane.submit('unfence-broker', { brokerId: 1, brokerEpoch })
  return {
    apiVersion: 0,
    caller,
    authorizer: allowAll,
    image: plane.image,
    nodeId: 1,
    clusterId: 'test',
    submit: (type, command) => plane.submit(type, command),
    newUuid: () => randomUuid((count) => env.random.bytes(count)),
    wallMs: () => env.clock.wallMs(),
    sleep: (ms) => env.clock.sleep(ms),
    hasAuthorizer: false,
    addressProblems: async () => [],
    balancer: () => null,
    connections: async () => ({ connectionCount: 0, connections: [] }),
    isCordoned: () => false,
    validateCordoned: () => null,
    audit: { changed() {}, denied() {}, tokensChanged() {} },
    certificates: { validate: async () => null, async reload() {} },
    quotas: noQuotas,
    tokens: null,
    producerIds: new ProducerIdPool(() => plane.submit('allocate-producer-ids', { brokerId: 1, brokerEpoch })),
    brokerConfigs: [],
    internalTopics: new Map(),
    quorum: () => plane.quorum.describe(),
    quorumName: { clusterId: 'test', listenerName: 'CONTROLLER' },
    changeVoters: async () => null,
    nameVoters: async () => null,
    activeProducers: async (partitions) => partitions.map(() => []),
    damage: async () => NO_DAMAGE,
    acceptLosses: async () => [],
    describeLogDirs: async () => [],
    load: () => null,
    topicTraffic: async () => [],
    shardTimes: () => [],
    features: [],
    queueNotices: async () => [],
    links: async () => NO_LINKS,
    clockJumpMs: () => 0,
    logLevel: { current: 'info', set() {} },
    warn() {},
    warnOnce() {},
    serveForwarded: async () => ErrorCode.UnsupportedVersion,
    ...change,
  }
}
