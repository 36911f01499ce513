// Implements the three subcommands of `millrace state`. The state of a cluster is all that it has beside its records:
// topics, configs, schemas, committed offsets, ACLs, quotas and users (features/tier/service/backup/state.ts).
// - `export` reads the state from a cluster, and writes it to a file.
// - `import` adds the state in such a file to a cluster. It needs no store. It creates the topics empty, and reports
//   each tiered one as an error instead.
// - `list` shows the states that brokers have saved in the store of tiered storage. It needs no broker.
//
// commands.ts calls them on the command's main thread.

import type { Result } from '../../../apps/cli/remote.ts'
import { table } from '../../../apps/cli/table.ts'
import { describeLogDirsApi } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import type { Client } from '../../../client/client.ts'
import { versionCount } from '../../../services/registry/state/restoring.ts'
import type { Report } from '../../../services/transfer/report.ts'
import { type ClusterSession, retryUntilReady } from '../../../services/transfer/session.ts'
import { readState } from '../service/backup/read-state.ts'
import { restoreState } from '../service/backup/restore-state.ts'
import { Sealer } from '../service/backup/sealed-keys.ts'
import type { ClusterState } from '../service/backup/state.ts'
import { withStore } from './opened-store.ts'
import { loadBrokerSettings, type TierOptions } from './options.ts'
import { withReport } from './reporting.ts'
import { readStateFile, requireReplaceable, writeStateFile } from './state-file.ts'

/** After the name, the columns are in the order of the keys of `summarizeState`. */
const LIST_COLUMNS = ['NAME', 'CLUSTER', 'SAVED', 'TOPICS', 'SCHEMAS', 'GROUPS', 'ACLS', 'QUOTAS', 'USERS']

export function exportState(path: string, session: ClusterSession): Promise<Result> {
  return withReport(async (report) => {
    await requireReplaceable(path)

    const state = await retryUntilReady(() => readState(session))
    await warnOfUnknownMetadata(session.client, report)
    await writeStateFile(path, state)

    if (state.users.length > 0 && state.sealedKeys === null) {
      report.warnings.push('the broker has no millrace.state.secret, so the export lacks the keys of its users')
    }
    const counts = Object.entries(countsOf(state)).map(([noun, count]) => `${noun}: ${count}`)
    report.done.push(`exported to ${path}. ${counts.join(', ')}`)
    return summarizeState(state)
  })
}

/**
 * The metadata log may have configs or ACLs that this release does not understand. A broker does not describe such a
 * config, so the export would lack it in silence. It names them in a tagged field that millrace adds to
 * DescribeLogDirs.
 */
async function warnOfUnknownMetadata(client: Client, report: Report): Promise<void> {
  const { metadataNotices = [] } = await client.request(describeLogDirsApi, { topics: [], onlyLoad: false })
  for (const notice of metadataNotices) report.warnings.push(`an import may not bring this back: ${notice}`)
}

export function importState(path: string, options: TierOptions, session: ClusterSession): Promise<Result> {
  return withReport(async (report) => {
    const state = await readStateFile(path)
    const settings = loadBrokerSettings(options)
    const sealer = Sealer.of(settings['millrace.state.secret'])

    const { skip = [], dryRun = false, replicationFactor } = options
    await restoreState(state, { skip, sealer }, { ...session, report, isDryRun: dryRun, replicationFactor })

    if (report.done.length === 0 && report.errors.length === 0) report.done.push('nothing was added')
    return { ...summarizeState(state), done: report.done }
  })
}

export function listStates(options: TierOptions): Promise<Result> {
  return withStore(options, async ({ states, stateDamages, report }) => {
    const summaries = states.map((state) => ({ name: state.name, ...summarizeState(state) }))
    const rows = summaries.map((summary) => Object.values(summary))

    report.done.push(...table(LIST_COLUMNS, rows).split('\n'))
    report.errors.push(...stateDamages)
    return summaries
  })
}

/** `--json` prints the result, so its keys are a stable interface. */
function summarizeState(state: ClusterState) {
  return { clusterId: state.clusterId, savedAt: new Date(state.savedAtMs).toISOString(), ...countsOf(state) }
}

function countsOf({ topics, schemas, groups, acls, quotas, users }: ClusterState) {
  return {
    topics: topics.length,
    schemas: versionCount(schemas?.records ?? []),
    groups: groups.length,
    acls: acls.length,
    quotas: quotas.length,
    users: users.length,
  }
}
