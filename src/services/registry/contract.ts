// The calls between the registry's thread and the control thread. All arguments are plain data.
import type { ServerOptions } from 'node:https'
import type { Operation } from '../../base/model/acl.ts'
import type { AuditedChange } from '../../base/model/audited-change.ts'
import type { Caller, Proof } from '../../base/model/caller.ts'
import type { Identity } from '../../base/sasl/server/exchange.ts'
import type { SchemaId } from '../../base/wire/schema-id.ts'
import type { NewTopic } from '../../client/admin/topics.ts'
import type { Address } from '../../client/connection.ts'
import type { ClientSecurity } from '../../client/security.ts'

/** These change when certificates are renewed. */
export interface RegistryLinks {
  /** The local broker, and the node's own identity. */
  readonly broker: ClientSecurity & { readonly address: Address }
  readonly https: ServerOptions | null
}

export interface RegistryStart extends RegistryLinks {
  readonly nodeId: number
  readonly clusterId: string
  /** The version of millrace. */
  readonly release: string
  readonly listener: Address
  readonly compatibility: string
  /** `millrace.http.token`, whose holder may do everything. */
  readonly token: string | null
  readonly needsLogin: boolean
  /** A user must show a client certificate beside the login. */
  readonly needsCertificate: boolean
  readonly hasAuthorizer: boolean
  /** `connection.failed.authentication.delay.ms`. */
  readonly failureDelayMs: number
}

export interface RegistryResponse {
  readonly status: number
  readonly body: string
}

/** The control thread calls these. */
export interface RegistryApi {
  /** Resolves to the bound port. Rejects if the address cannot be bound. */
  start(given: RegistryStart): Promise<number>
  renew(links: RegistryLinks): void
  /** Serves a GET of the console. Without an Authorization header it acts as the node. */
  get(path: string, authorization: string | null): Promise<RegistryResponse>
  /** Resolves to null if `_schemas` cannot be read. */
  areRegistered(subject: string, ids: readonly SchemaId[]): Promise<boolean | null>
}

export interface HttpLogin extends Pick<Identity, 'principal' | 'expiresAtMs'> {
  readonly proof: Proof
}

/** The registry's thread calls these. */
export interface RegistryHost {
  /** Resolves to null if the credentials of the header are rejected. */
  authenticate(authorization: string, caller: Caller): Promise<HttpLogin | null>
  /** Whether the login still stands: its password is unchanged, its token or key remains, and nobody has ended it. */
  isCurrent(login: HttpLogin): boolean
  audit(caller: Caller, change: AuditedChange): void
  /** A null topic stands for the cluster. The verdict goes to the audit log. */
  allows(caller: Caller, operation: Operation, topic: string | null): boolean
  mayDescribe(caller: Caller, topics: readonly string[]): boolean[]
  /**
   * Returns the pause that the caller's `producer_byte_rate` demands before a write. The bytes count unless that
   * exceeds `pauseMsMax`.
   */
  charge(caller: Caller, bytes: number, pauseMsMax: number): number
  /** Returns how `_schemas` is to be created. */
  newTopic(): NewTopic
  /** Returns the offset up to which `_schemas` was last a copy of another cluster's, or null. */
  copiedEnd(): number | null
  log(level: 'info' | 'warn' | 'error', message: string): void
}
