// Assembles the security of one thread: its gate with the authorizer and the quotas, its sessions, and its audit log.

import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import { Operation } from '../../../base/model/acl.ts'
import type { Caller } from '../../../base/model/caller.ts'
import type { Counters } from '../../../base/observe/counters.ts'
import type { Log } from '../../../base/observe/log.ts'
import { apis } from '../../../base/wire/generated/apis.ts'
import type { SecurityImage } from '../../../cluster/metadata/security.ts'
import { ClientQuotas } from '../../../cluster/quota/client-quotas.ts'
import { AuditLog } from '../../../cluster/security/audit-log.ts'
import { AuditedAuthorizer } from '../../../cluster/security/audited-authorizer.ts'
import { type Authorizer, allowAll } from '../../../cluster/security/authorizer.ts'
import { TokenSecrets } from '../../../cluster/security/delegation-tokens.ts'
import { Sessions, type SessionsOptions } from '../../../cluster/security/sessions.ts'
import { StandardAuthorizer } from '../../../cluster/security/standard-authorizer.ts'
import { Gate } from '../../api/gate.ts'
import { isClusterAllowed } from '../../api/permissions.ts'

export interface ThreadSecurityOptions extends Pick<SessionsOptions, 'verifyJwt' | 'ownDecoyKey'> {
  readonly settings: Settings
  readonly env: Pick<Env, 'clock' | 'random'>
  readonly log: Log
  readonly counters: Counters
  /** The node's shared memory for quotas. */
  readonly budgets: SharedArrayBuffer
  readonly metadata: () => SecurityImage
  /** Whether the metadata has caught up with the quorum, so that its ACLs may be applied. */
  readonly isCurrent: () => boolean
  /** Resolves to the metadata that logins are checked against. */
  readonly loginMetadata: SessionsOptions['metadata']
}

export interface ThreadSecurity {
  readonly gate: Gate
  readonly sessions: Sessions
  readonly quotas: ClientQuotas
  readonly audit: AuditLog
  readonly tokens: TokenSecrets | null
  /** Returns an authorizer whose verdicts are audited under this name of an API. A trial is no change. */
  authorizerOf(api: string, isTrial?: boolean): Authorizer
}

export function threadSecurity(options: ThreadSecurityOptions): ThreadSecurity {
  const { settings, env, log, counters, budgets, metadata, isCurrent, loginMetadata, verifyJwt, ownDecoyKey } = options
  const { clock, random } = env
  const { isSecured, listeners, authorizer } = settings.security
  // Where nobody has a name and everybody may do everything, there is no audit log unless it is asked for.
  const level = isSecured || 'millrace.audit.log' in settings.given ? settings['millrace.audit.log'] : 'off'
  const audit = new AuditLog({ level, linesMax: settings['millrace.audit.lines.max'], log, clock })
  const secretKey = settings['delegation.token.secret.key']
  const tokens = secretKey ? new TokenSecrets(secretKey) : null
  const standard = authorizer && new StandardAuthorizer(authorizer, () => (isCurrent() ? metadata().acls : null))
  const isNode = (caller: Caller) =>
    isClusterAllowed({ authorizer: standard ?? allowAll, caller }, Operation.ClusterAction)
  const quotas = new ClientQuotas(settings, metadata, budgets, clock, isNode)
  const sessions = new Sessions({
    listeners,
    metadata: loginMetadata,
    isCurrent,
    tokens,
    verifyJwt,
    ownDecoyKey,
    audit,
    counters,
    clock,
    random,
  })
  if (standard === null)
    return { gate: new Gate(allowAll, quotas, audit), sessions, quotas, audit, tokens, authorizerOf: () => allowAll }

  const audited = { authorizer: standard, audit, counters, clock }
  const authorizerOf = (api: string, isTrial = false) => new AuditedAuthorizer(audited, api, isTrial)
  const byApi = new Map<number, Authorizer>(apis.map(({ key, name }) => [key, authorizerOf(name)]))
  return {
    gate: new Gate((apiKey) => byApi.get(apiKey)!, quotas, audit),
    sessions,
    quotas,
    audit,
    tokens,
    authorizerOf,
  }
}
