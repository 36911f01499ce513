// The requests that are neither Produce nor Fetch, as a shard serves them: from its own image, or by sending the bytes to
// the control thread.
//
// Owner: the shard's loop.
import { clientSoftware, unsupportedApiVersions } from '../api/18-api-versions.ts'
import type { ColdApi, ShardContext } from '../api/define-api.ts'
import type { BareRequest } from '../api/envelope.ts'
import type { ListenerKind } from '../api/table.ts'
import type { Settings } from '../config/settings.ts'
import { supportedFeatures } from '../controller/features.ts'
import type { Caller } from '../model/caller.ts'
import type { ErrorCode } from '../model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../model/ids.ts'
import type { Authorizer } from '../security/authorizer.ts'
import type { Shard } from '../shard/shard.ts'
import { apiVersionsApi, writeApiVersionsResponse } from '../wire/generated/18-api-versions.ts'
import type { Reader } from '../wire/reader.ts'
import type { Writer } from '../wire/writer.ts'
import { type ColdRequest, type ColdRequests, RefusedError } from './requests.ts'

type WriteBody = (writer: Writer) => void

/** The work that a shard leaves to the control thread. Both resolve once every shard has the metadata that they changed. */
export interface ControlThreadRequests {
  /** Resolves to the body of the response, which is empty if the handler failed. `refusal` says why a request is malformed. */
  handleRequest(listener: ListenerKind, request: BareRequest): Promise<{ body: Uint8Array; refusal: string | null }>
  /** Resolves to the errors by topic name. */
  createTopics(names: readonly string[], caller: Caller): Promise<ReadonlyMap<string, ErrorCode>>
}

interface NodeData {
  readonly settings: Settings
  readonly clusterId: string
  readonly nodeId: number
}

export class ShardRequests implements ColdRequests {
  readonly #shard: Shard
  readonly #data: NodeData
  readonly #authorizer: Authorizer
  readonly #control: ControlThreadRequests

  constructor(shard: Shard, data: NodeData, authorizer: Authorizer, control: ControlThreadRequests) {
    this.#shard = shard
    this.#data = data
    this.#authorizer = authorizer
    this.#control = control
  }

  handle(request: ColdRequest, reader: Reader): Promise<WriteBody> | null {
    const { apiKey, apiVersion, connection } = request
    switch (connection.apis.admit(apiKey, apiVersion)) {
      case 'refuse':
        return null
      case 'unsupported-api-versions':
        // The request is not parsed; the answer is in version 0, which every client can read.
        return Promise.resolve((writer) => writeApiVersionsResponse(writer, 0, unsupportedApiVersions()))
    }
    const api = connection.apis.cold.get(apiKey)!
    if (api.runsOn === 'control') return this.#forward(request, reader)
    const decoded = api.readRequest(reader, apiVersion)
    return this.#handleHere(api, request, decoded)
  }

  async #handleHere(
    api: Extract<ColdApi, { runsOn: 'shard' }>,
    request: ColdRequest,
    decoded: ReturnType<ColdApi['readRequest']>,
  ): Promise<WriteBody> {
    const { apiVersion, connection } = request
    if (api.key === apiVersionsApi.key) connection.clientSoftware = clientSoftware(apiVersion, decoded)
    const response = await api.handle(decoded, this.#context(request))
    return (writer) => api.writeResponse(writer, apiVersion, response)
  }

  async #forward({ apiKey, apiVersion, caller, connection }: ColdRequest, reader: Reader): Promise<WriteBody> {
    const request = { apiKey, apiVersion, caller, body: reader.bytes.slice(reader.position, reader.end) }
    const { body, refusal } = await this.#control.handleRequest(connection.apis.kind, request)
    if (refusal !== null) throw new RefusedError(refusal)
    if (body.length === 0) throw new Error('the control thread could not handle it')
    return (writer) => writer.writeRaw(body)
  }

  #context({ apiVersion, caller, connection, call }: ColdRequest): ShardContext {
    const { settings, clusterId, nodeId } = this.#data
    return {
      apiVersion,
      caller,
      authorizer: this.#authorizer,
      image: this.#shard.image,
      nodeId,
      isAlone: settings.cluster === null,
      clusterId,
      advertisedApis: connection.apis.advertised,
      supportedFeatures,
      routes: this.#shard.routes,
      queries: this.#shard.queries,
      isShown: (brokerId) => this.#shard.shownBrokers.has(brokerId),
      awaitMetadata: (isKnown) => this.#shard.metadataWaits.until(isKnown),
      deleteRecords: (...asked) => this.#shard.deletions.deleteBefore(...asked),
      writeMarker: async (route, marker) => (await this.#shard.markers.write(route, marker)).error,
      createTopics: settings['auto.create.topics.enable'] ? (names) => this.#control.createTopics(names, caller) : null,
      createInternalTopic: async (name) => {
        await this.#control.createTopics([name], caller)
      },
      takeProducerId: () => this.#shard.takeProducerId(),
      groups: this.#shard.coordinatorRequests.callsOf(OFFSETS_TOPIC, caller, apiVersion, call),
      transactions: this.#shard.coordinatorRequests.callsOf(TRANSACTIONS_TOPIC, caller, apiVersion, call),
    }
  }
}
