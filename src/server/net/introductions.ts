// Logs one line for each client: which client it is, and which API versions it uses. That is the first thing to
// check when one client behaves differently from the rest.
//
// Owner: the shard's loop. The line is written at the first request other than ApiVersions and Metadata, so that it can
// list those too. A connection that sends only those two is not logged, and
// neither is a further one that looks the same.

import type { LimitedLog } from '../../base/observe/limited-log.ts'
import { metadataApi } from '../../base/wire/generated/03-metadata.ts'
import { apiVersionsApi } from '../../base/wire/generated/18-api-versions.ts'
import { offsetForLeaderEpochApi } from '../../base/wire/generated/23-offset-for-leader-epoch.ts'
import { apis } from '../../base/wire/generated/apis.ts'
import type { Connection } from './connection.ts'

const VERSIONS_MAX = 4
/** Longer names are truncated. */
const NAME_LENGTH_MAX = 128

const names: ReadonlyMap<number, string> = new Map(apis.map(({ key, name }) => [key, name]))

/** A connection is not logged for these alone. A broker's probes of its links send nothing else. */
const PRELIMINARY_KEYS: ReadonlySet<number> = new Set([
  apiVersionsApi.key,
  metadataApi.key,
  offsetForLeaderEpochApi.key,
])

export class Introductions {
  readonly #log: LimitedLog

  constructor(log: LimitedLog) {
    this.#log = log
  }

  /** Notes a request of a connection that has not been logged yet. */
  onRequest(connection: Connection, apiKey: number, apiVersion: number, clientId: string | null): void {
    const name = names.get(apiKey)
    if (name === undefined) return
    const isWork = !PRELIMINARY_KEYS.has(apiKey)
    if (isWork || connection.versions.length < VERSIONS_MAX) connection.versions.push(`${name} ${apiVersion}`)
    if (!isWork) return
    connection.isIntroduced = true
    const client = {
      clientSoftware: connection.clientSoftware.slice(0, NAME_LENGTH_MAX),
      clientId: clientId?.slice(0, NAME_LENGTH_MAX) ?? null,
      listener: connection.listenerName,
    }
    const key = `${connection.address} ${client.listener} ${client.clientSoftware} ${client.clientId}`
    const fields = () => ({ ...client, peer: connection.peer, versions: connection.versions })
    this.#log.writeOnce(key, 'info', fields, 'a client begins')
  }
}
