// The gate that every request passes, on a shard and on the controller listener. It has three steps:
//
//   1. `authenticate`, after the header is read, names the caller. The principal belongs to the connection's session.
//      Before its SASL login a connection can only log in.
//   2. `authorize`, after the body is decoded, checks the cluster operation that the API requires in the table. Topics,
//      groups and transactional ids are authorized one by one by the handler (permissions.ts), because each gets its
//      own error code.
//   3. `quotas.throttleTimeMs`, when the response is complete, gives its throttle_time_ms (KIP-219).
//
// `serve` runs steps 2 and 3 around a handler, and gives the audit log what the request has changed. Produce and Fetch
// have no handler and call the steps themselves, so no step allocates.
import { Operation } from '../../base/model/acl.ts'
import type { Caller } from '../../base/model/caller.ts'
import { apiVersionsApi } from '../../base/wire/generated/18-api-versions.ts'
import type { Api } from '../../base/wire/generated/apis.ts'
import type { Reader } from '../../base/wire/reader.ts'
import type { RequestHeader } from '../../base/wire/request-header.ts'
import { noQuotas, type Quotas } from '../../cluster/quota/quotas.ts'
import type { AuditLog } from '../../cluster/security/audit-log.ts'
import { type Authorizer, allowAll } from '../../cluster/security/authorizer.ts'
import type { Session } from '../../cluster/security/session.ts'
import { summarizeChange } from './change-summaries.ts'
import type { Guarded, HandledApi, RequestContext } from './define-api.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

interface ServedApis {
  serves(apiKey: number, apiVersion: number): boolean
}

export class Gate {
  /** Returns the authorizer for the requests of an API. The audit log names that API. */
  readonly authorizerOf: (apiKey: number) => Authorizer
  readonly quotas: Quotas
  /** It is null if nothing is audited. */
  readonly audit: AuditLog | null

  constructor(authorizer: Authorizer | Gate['authorizerOf'], quotas = noQuotas, audit: AuditLog | null = null) {
    this.authorizerOf = typeof authorizer === 'function' ? authorizer : () => authorizer
    this.quotas = quotas
    this.audit = audit?.level === 'off' ? null : audit
  }

  /**
   * Returns the caller of the request whose header was just read, or null if the connection must be closed: its login
   * has failed, or the listener does not serve that API in that version. ApiVersions passes in any version, because its
   * response tells the client which versions to use.
   */
  authenticate(session: Session, apis: ServedApis, reader: Reader, header: RequestHeader): Caller | null {
    const { requestApiKey: apiKey, requestApiVersion: apiVersion } = header
    const isServed = apis.serves(apiKey, apiVersion)
    if (session.login !== null && !session.login.admits(apiKey, isServed, reader.remaining)) return null
    return isServed || apiKey === apiVersionsApi.key ? session.callerOf(reader, header) : null
  }

  authorize(caller: Caller, { key, clusterOperation }: Guarded & { readonly key: number }): boolean {
    return (
      clusterOperation === undefined ||
      isClusterAllowed({ authorizer: this.authorizerOf(key), caller }, clusterOperation)
    )
  }

  async serve<Request, Response, Context extends RequestContext>(
    api: HandledApi<Request, Response, Context>,
    request: Request,
    context: Context,
  ): Promise<Response> {
    const { caller } = context
    const response = this.authorize(caller, api)
      ? await api.handle(request, context)
      : api.errorResponse!(clusterDenied, request)
    this.auditChange(api, request, response, context)
    // The requests of nodes are never throttled.
    const throttleTimeMs =
      api.clusterOperation === Operation.ClusterAction ? 0 : this.quotas.throttleTimeMs(caller, api.key)
    return { ...response, throttleTimeMs } as Response
  }

  auditChange(api: Pick<Api, 'key' | 'name'>, request: unknown, response: unknown, context: RequestContext): void {
    const change = this.audit && summarizeChange(api, request, response, context)
    if (change !== null) this.audit?.changed(context.caller, change)
  }
}

/** This gate allows everything and throttles nobody. */
export const openGate = new Gate(allowAll)
