// Serves the requests other than Produce and Fetch on a shard: from the shard's image, or by sending their bytes to the
// control thread.
//
// Owner: the shard's loop.

import type { Settings } from '../../base/config/settings.ts'
import type { Caller } from '../../base/model/caller.ts'
import type { ErrorCode } from '../../base/model/error-codes.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import { SOFTWARE } from '../../base/model/protocol-values.ts'
import { requestBody, responseOf } from '../../base/wire/bodies.ts'
import { apiVersionsApi } from '../../base/wire/generated/18-api-versions.ts'
import type { Reader } from '../../base/wire/reader.ts'
import type { Peer } from '../../services/telemetry/client-telemetry.ts'
import { clientSoftware, writeUnsupportedApiVersions } from '../api/18-api-versions.ts'
import type { ColdApi, ShardContext } from '../api/define-api.ts'
import type { BareRequest, BareResponse } from '../api/envelope.ts'
import type { Gate } from '../api/gate.ts'
import { brokerApis } from '../api/table.ts'
import type { Shard } from '../shard/shard.ts'
import type { SharedMemory } from '../shard/shared-memory.ts'
import { LongResponses } from './long-responses.ts'
import { type ColdRequest, type ColdRequests, MalformedRequestError, type WriteBody } from './requests.ts'

/**
 * The work that a shard leaves to the control thread. Both resolve once every shard has the metadata that they changed.
 */
export interface ControlThreadRequests {
  handleRequest(request: BareRequest): Promise<BareResponse>
  /** Resolves to the errors by topic name. */
  createTopics(names: readonly string[], caller: Caller): Promise<ReadonlyMap<string, ErrorCode>>
}

interface NodeData {
  readonly settings: Settings
  readonly clusterId: string
  readonly nodeId: number
  readonly shared: Pick<SharedMemory, 'kraftVersion'>
}

const OWN_SOFTWARE = `${SOFTWARE.clientSoftwareName} `

export class ShardRequests implements ColdRequests {
  readonly #shard: Shard
  readonly #data: NodeData
  readonly #gate: Gate
  readonly #control: ControlThreadRequests
  readonly #longResponses: LongResponses

  constructor(shard: Shard, data: NodeData, gate: Gate, control: ControlThreadRequests) {
    this.#shard = shard
    this.#data = data
    this.#gate = gate
    this.#control = control
    this.#longResponses = new LongResponses(shard.core.arena)
  }

  handle(request: ColdRequest, reader: Reader): Promise<WriteBody> {
    const { apiKey, apiVersion } = request
    // Only ApiVersions passes the gate in a version that is not served.
    if (!brokerApis.serves(apiKey, apiVersion)) return Promise.resolve(writeUnsupportedApiVersions)
    const api = brokerApis.cold.get(apiKey)!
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
    const response = await this.#gate.serve(api, decoded, this.#context(request))
    return (writer) => api.writeResponse(writer, apiVersion, response)
  }

  async #forward({ apiKey, apiVersion, caller, call }: ColdRequest, reader: Reader): Promise<WriteBody> {
    const request = {
      apiKey,
      apiVersion,
      caller,
      body: reader.bytes.slice(reader.position, reader.end),
    }
    const { body, decodeError } = await this.#control.handleRequest(request)
    if (decodeError !== null) throw new MalformedRequestError(decodeError)
    // The control thread has logged why there is no response.
    if (body.length === 0) call.mustClose = true
    return (writer) => writer.writeRaw(body)
  }

  #context({ apiKey, apiVersion, caller, connection, call }: ColdRequest): ShardContext {
    const { settings, clusterId, nodeId } = this.#data
    const isMillrace = connection.clientSoftware.startsWith(OWN_SOFTWARE)
    return {
      apiVersion,
      caller,
      authorizer: this.#gate.authorizerOf(apiKey),
      login: connection.login,
      image: this.#shard.image,
      nodeId,
      isAlone: settings.cluster === null,
      clusterId,
      advertisedApis: brokerApis.advertised,
      kraftVersion: () => Atomics.load(new Uint8Array(this.#data.shared.kraftVersion), 0),
      routes: this.#shard.routes,
      callOwner: this.#shard.reading.ownerCalls.call,
      requestPolicies: this.#shard.features.requestPolicies,
      onTopicNamed: (topicId, wantsHangUp) => {
        // The commands of millrace do not reconnect, so its client is hung up on only where it asks for that.
        if (wantsHangUp || !isMillrace) connection.use.addTopic(topicId)
      },
      hangUp: () => (call.mustClose = true),
      isShown: (brokerId) => this.#shard.shownBrokers.has(brokerId),
      awaitMetadata: (isKnown) => this.#shard.reading.metadataWaits.until(isKnown),
      runSteps: (steps, stepCount) => this.#longResponses.run(steps, stepCount, connection),
      keepBytes: (bytes) => this.#longResponses.keep(bytes, call),
      writeMarker: async (route, marker) => (await this.#shard.coordination.markers.write(route, marker)).error,
      createTopics: settings['auto.create.topics.enable'] ? (names) => this.#control.createTopics(names, caller) : null,
      createInternalTopic: async (name) => {
        await this.#control.createTopics([name], caller)
      },
      lagsAt: (positions) => this.#shard.reports.lagsAt(positions),
      endOffsets: (partitions) => this.#shard.reports.endOffsets(partitions),
      shareSummary: (key) => this.#shard.shareGroups.get().shareStates.readSummary(key),
      telemetry: this.#shard.telemetry,
      peer: () => peerOf(connection, caller),
      sendAsCaller: async (codec, request) => {
        const { body } = await this.#control.handleRequest({ ...requestBody(codec, request), caller })
        return body.length === 0 ? null : responseOf(codec, body)
      },
      takeProducerId: () => this.#shard.takeProducerId(),
      groups: this.#shard.coordination.requests.callsOf(
        OFFSETS_TOPIC,
        isMillrace ? { ...caller, isMillrace } : caller,
        apiVersion,
        call,
      ),
      transactions: this.#shard.coordination.requests.callsOf(TRANSACTIONS_TOPIC, caller, apiVersion, call),
      shareCoordinators: this.#shard.coordination.requests.callsOf(SHARE_STATE_TOPIC, caller, apiVersion, call),
    }
  }
}

function peerOf({ clientSoftware, peer }: ColdRequest['connection'], { clientId, clientHost }: Caller): Peer {
  const [name = '', version = ''] = clientSoftware.split(' ')
  return {
    client_id: clientId,
    client_software_name: name,
    client_software_version: version,
    client_source_address: clientHost.slice(1),
    client_source_port: peer.slice(peer.lastIndexOf(':') + 1),
  }
}
