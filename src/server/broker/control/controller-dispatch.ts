// Routes a request on the controller listener that the gate has authenticated. The quorum's requests go to its driver,
// ApiVersions and the SASL login are served here, even while the node is still starting, and all other requests go to
// their handlers. Owner: the control thread.

import { Operation } from '../../../base/model/acl.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Login } from '../../../base/sasl/server/login.ts'
import { saslHandshakeCodec } from '../../../base/wire/generated/17-sasl-handshake.ts'
import { apiVersionsCodec } from '../../../base/wire/generated/18-api-versions.ts'
import { saslAuthenticateCodec } from '../../../base/wire/generated/36-sasl-authenticate.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import type { RequestHeader } from '../../../base/wire/request-header.ts'
import type { Writer } from '../../../base/wire/writer.ts'
import type { QuorumRequest, QuorumResponse } from '../../../cluster/raft/machine/quorum-messages.ts'
import { withListenerFirst } from '../../../cluster/raft/machine/replicas.ts'
import type { Cluster } from '../../../cluster/raft/messages/quorum-api.ts'
import { apiVersionsResponse, type Features, writeUnsupportedApiVersions } from '../../api/18-api-versions.ts'
import { voterItem } from '../../api/change-summaries.ts'
import type { QuorumApi } from '../../api/define-api.ts'
import type { BareRequest, BareResponse } from '../../api/envelope.ts'
import type { Gate } from '../../api/gate.ts'
import { isClusterAllowed, silently } from '../../api/permissions.ts'
import { authenticate, shakeHands } from '../../api/sasl.ts'
import type { ApiTable } from '../../api/table.ts'

export type WriteBody = (writer: Writer) => void

export interface ControllerServices {
  readonly cluster: Cluster
  readonly apis: ApiTable
  readonly gate: Gate
  /** The quorum's driver. */
  readonly quorum: { handle(request: QuorumRequest): Promise<QuorumResponse> }
  features(): Features
  handle(request: BareRequest): Promise<BareResponse>
}

/** `reader` is at the start of the body. Rejects if the connection must be closed. */
export async function dispatch(
  services: ControllerServices,
  caller: Caller,
  header: RequestHeader,
  reader: Reader,
  login: Login | null,
): Promise<WriteBody> {
  const { requestApiKey: apiKey, requestApiVersion: apiVersion } = header
  if (apiKey === apiVersionsCodec.key) return serveApiVersions(services, apiVersion)
  if (isLoginStep(apiKey)) return serveLogin(login, apiKey, apiVersion, reader)
  const quorumApi = services.apis.quorum.get(apiKey)
  if (quorumApi !== undefined) return serveQuorum(services, quorumApi, caller, apiVersion, reader)
  const { body, decodeError } = await services.handle({
    apiKey,
    apiVersion,
    caller,
    body: reader.bytes.subarray(reader.position),
  })
  if (body.length === 0) throw new Error(decodeError ?? 'a request could not be handled')
  return (writer) => writer.writeRaw(body)
}

export function isLoginStep(apiKey: number): boolean {
  return apiKey === saslHandshakeCodec.key || apiKey === saslAuthenticateCodec.key
}

/** Whether the caller may act as a node of the cluster. */
export function isNode({ gate }: ControllerServices, caller: Caller): boolean {
  return isClusterAllowed(
    silently({ authorizer: gate.authorizerOf(apiVersionsCodec.key), caller }),
    Operation.ClusterAction,
  )
}

async function serveLogin(login: Login | null, apiKey: number, apiVersion: number, reader: Reader): Promise<WriteBody> {
  if (apiKey === saslHandshakeCodec.key) {
    const response = await shakeHands(saslHandshakeCodec.readRequest(reader, apiVersion), { login, apiVersion })
    return (writer) => saslHandshakeCodec.writeResponse(writer, apiVersion, response)
  }
  const response = await authenticate(saslAuthenticateCodec.readRequest(reader, apiVersion), { login, apiVersion })
  return (writer) => saslAuthenticateCodec.writeResponse(writer, apiVersion, response)
}

function serveApiVersions({ apis, features }: ControllerServices, version: number): WriteBody {
  if (!apis.serves(apiVersionsCodec.key, version)) return writeUnsupportedApiVersions
  const response = apiVersionsResponse(version, apis.advertised, features())
  return (writer) => apiVersionsCodec.writeResponse(writer, version, response)
}

async function serveQuorum(
  { cluster, gate, quorum }: ControllerServices,
  api: QuorumApi,
  caller: Caller,
  version: number,
  reader: Reader,
): Promise<WriteBody> {
  const { messages } = api
  const decoded = messages.readRequest(reader, version, cluster)
  const request = gate.authorize(caller, api) ? decoded : ErrorCode.ClusterAuthorizationFailed
  const audit = (errorCode: number) => {
    // A voter updates its own addresses, which no user has asked for.
    if (typeof decoded !== 'number' && decoded.type === 'change-voters' && decoded.change !== 'update')
      gate.audit?.changed(caller, { api: api.name, items: [voterItem(decoded.voter.id, errorCode)] })
  }
  if (typeof request === 'number') {
    audit(request)
    return (writer) => messages.writeError(writer, version, request)
  }
  const response = await quorum.handle(request)
  audit(response.error)
  // The caller reaches the leader on the listener that it has used here: another may have another protocol.
  const leaderEndpoints = withListenerFirst(response.leaderEndpoints, cluster.listenerName)
  return (writer) => messages.writeResponse(writer, version, { ...response, leaderEndpoints })
}
