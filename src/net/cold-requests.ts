// The requests that are neither Produce nor Fetch, as a shard serves them: from its own image, or by sending the bytes to
// the control thread.
//
// Owner: the shard's loop.
import { clientSoftware, unsupportedApiVersions } from '../api/18-api-versions.ts'
import type { ColdApi, ShardContext } from '../api/define-api.ts'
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
import type { ShardData, ToControl, ToShard } from './thread-messages.ts'

type WriteBody = (writer: Writer) => void

export class ShardRequests implements ColdRequests {
  readonly #shard: Shard
  readonly #data: ShardData
  readonly #authorizer: Authorizer
  readonly #post: (message: ToControl) => void
  readonly #forwarded = new Map<number, (body: Uint8Array, refusal: string | null) => void>()
  readonly #creating = new Map<number, (errors: ReadonlyMap<string, ErrorCode>) => void>()
  #ids = 0

  constructor(shard: Shard, data: ShardData, authorizer: Authorizer, post: (message: ToControl) => void) {
    this.#shard = shard
    this.#data = data
    this.#authorizer = authorizer
    this.#post = post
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

  onAnswered({ id, body, refusal }: Extract<ToShard, { type: 'answered' }>): void {
    this.#forwarded.get(id)!(body, refusal)
    this.#forwarded.delete(id)
  }

  onTopicsCreated(id: number, errors: ReadonlyMap<string, number>): void {
    this.#creating.get(id)!(errors as ReadonlyMap<string, ErrorCode>)
    this.#creating.delete(id)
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

  #forward({ apiKey, apiVersion, caller, connection }: ColdRequest, reader: Reader): Promise<WriteBody> {
    const id = ++this.#ids
    const body = reader.bytes.slice(reader.position, reader.end)
    return new Promise((resolve, reject) => {
      this.#forwarded.set(id, (answer, refusal) => {
        if (refusal !== null) reject(new RefusedError(refusal))
        else if (answer.length === 0) reject(new Error('the control thread could not handle it'))
        else resolve((writer) => writer.writeRaw(answer))
      })
      this.#post({ type: 'request', id, listener: connection.apis.kind, apiKey, apiVersion, caller, body })
    })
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
      createTopics: settings['auto.create.topics.enable'] ? (names) => this.#createTopics(names, caller) : null,
      createInternalTopic: async (name) => {
        await this.#createTopics([name], caller)
      },
      takeProducerId: () => this.#shard.takeProducerId(),
      groups: this.#shard.coordinatorRequests.callsOf(OFFSETS_TOPIC, caller, apiVersion, call),
      transactions: this.#shard.coordinatorRequests.callsOf(TRANSACTIONS_TOPIC, caller, apiVersion, call),
    }
  }

  #createTopics(names: readonly string[], caller: Caller): Promise<ReadonlyMap<string, ErrorCode>> {
    const id = ++this.#ids
    return new Promise((resolve) => {
      this.#creating.set(id, resolve)
      this.#post({ type: 'create-topics', id, names, caller })
    })
  }
}
