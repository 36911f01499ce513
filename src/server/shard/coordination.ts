// Assembles a shard's coordinators of groups, transactions and share state, and the ways by which requests and markers
// reach them.
import { Pieces } from '../../base/memory/pieces.ts'
import { SHARE_STATE_TOPIC } from '../../base/model/ids.ts'
import { RecordBatchBuilder } from '../../base/wire/record-batch-builder.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'
import { CoordinatorRequests } from './coordinators/coordinator-requests.ts'
import { Coordinators, type CoordinatorsOptions } from './coordinators/coordinators.ts'
import type { GroupCoordinator } from './coordinators/group-coordinator.ts'
import { GroupCoordinators, type GroupCoordinatorsOptions } from './coordinators/group-coordinators.ts'
import { ShareCoordinators, type ShareCoordinatorsOptions } from './coordinators/share-coordinators.ts'
import { LocalBroker, type LocalBrokerOptions } from './inter-broker/local-broker.ts'
import { InternalProducer } from './produce/internal-producer.ts'
import type { Produces } from './produce/produces.ts'
import type { ShardCore } from './shard-core.ts'
import { MarkerWrites, type MarkerWritesOptions } from './transactions/marker-writes.ts'
import { Transactions, type TransactionsOptions } from './transactions/transactions.ts'

/**
 * How long a transaction marker waits for the ISR: the default of request.timeout.ms. The coordinator retries after
 * that.
 */
const MARKER_TIMEOUT_MS = 30_000

export interface CoordinationOptions
  extends Pick<CoordinatorsOptions, 'scan' | 'suspect'>,
    Pick<GroupCoordinatorsOptions, 'authorizer' | 'shareStates' | 'groupPolicies'>,
    Pick<TransactionsOptions, 'logs' | 'takeProducerId' | 'trustedMs' | 'defersTransaction'>,
    Pick<ShareCoordinatorsOptions, 'onShareCoordinator'>,
    Pick<MarkerWritesOptions, 'sync'>,
    Pick<LocalBrokerOptions, 'callOwner' | 'requestPolicies' | 'awaitMetadata'> {
  produces: Pick<Produces, 'append' | 'appendInternal' | 'awaitCommitted' | 'verifyTransaction'>
}

export type Coordination = Readonly<ReturnType<typeof assembleCoordination>>

export function assembleCoordination(core: ShardCore, options: CoordinationOptions) {
  const common = { ...core, ...options, builder: new RecordBatchBuilder(core.crc32c) }
  const { settings, arena, produces } = common
  const commitMsOf = ({ topic }: PartitionRoute) =>
    settings[
      topic.image.name === SHARE_STATE_TOPIC ? 'share.coordinator.write.timeout.ms' : 'offsets.commit.timeout.ms'
    ]
  const producer = new InternalProducer(common)
  const groups = new GroupCoordinators({
    ...common,
    producer,
    verifyTransaction: (route, producer) => produces.verifyTransaction(route, producer),
  })
  const transactions = new Transactions(common)
  const shareCoordinators = new ShareCoordinators(common)
  const coordinators = new Coordinators({
    ...common,
    kinds: [groups, transactions.coordinators, shareCoordinators],
    pieces: new Pieces(arena),
    appendInternal: (caller, resultIndex, route, offset, length, transaction) =>
      produces.appendInternal(caller, resultIndex, route, offset, length, commitMsOf(route), transaction),
    awaitCommitted: (caller, resultIndex, route) =>
      produces.awaitCommitted(caller, resultIndex, route, commitMsOf(route)),
  })
  const requests = new CoordinatorRequests({ ...common, coordinators, pieces: new Pieces(arena) })
  const markers = new MarkerWrites({
    ...common,
    pieces: new Pieces(arena),
    append: (caller, resultIndex, route, offset, length, transaction) =>
      produces.appendInternal(caller, resultIndex, route, offset, length, MARKER_TIMEOUT_MS, transaction),
    groupsOf: ({ handle }) => coordinators.byHandle(handle) as GroupCoordinator | undefined,
    wake: core.wakeAgain,
  })
  const localBroker = new LocalBroker({
    ...common,
    coordinators: (topic, apiVersion) => requests.internalCalls(topic, apiVersion),
    writeMarkers: (request) => markers.writeAll(request),
  })
  return { coordinators, groups, transactions, shareCoordinators, requests, markers, producer, localBroker }
}
