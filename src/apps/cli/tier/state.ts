// `millrace state`: exports a cluster's state to a file, imports one, and lists those in a store.
import { randomUUID } from 'node:crypto'
import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { describeLogDirsApi } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import { readState } from '../../../services/backup/read-state.ts'
import { restoreState } from '../../../services/backup/restore-state.ts'
import { Sealer } from '../../../services/backup/sealed-keys.ts'
import { type Session, whenReady } from '../../../services/backup/session.ts'
import type { ClusterState } from '../../../services/backup/state.ts'
import { versionCount } from '../../../services/registry/state/restoring.ts'
import { encodeState, STATE_BYTES_MAX } from '../../../services/tier/cluster/saved-states.ts'
import { damageOf, decodeDocument } from '../../../services/tier/format/documents.ts'
import type { Result } from '../remote.ts'
import { table } from '../table.ts'
import { reporting, settingsOf, type TierOptions, withStore } from './opened-store.ts'

export function exportState(path: string, session: Session): Promise<Result> {
  return reporting(async (report) => {
    if (path === '-' || (await stat(path).catch(() => null))?.isFile() === false)
      throw new Error(`${path} is not a regular file`)
    // A mistaken argument must not cost the settings file.
    if ((await stat(path).catch(() => null))?.size) await readStateFile(path)
    const state = await whenReady(() => readState(session))
    const { metadataNotices = [] } = await session.client.request(describeLogDirsApi, { topics: [], onlyLoad: false })
    report.warnings.push(...metadataNotices.map((text) => `an import may not bring this back: ${text}`))
    // The export before this one stays until this one is whole.
    const temporary = `${path}.${randomUUID()}`
    try {
      await writeFile(temporary, encodeState(state), { mode: 0o600, flush: true })
      await rename(temporary, path)
    } finally {
      await rm(temporary, { force: true })
    }
    if (state.users.length > 0 && state.sealedKeys === null)
      report.warnings.push('the broker has no millrace.state.secret, so the export lacks the keys of its users')
    const counts = Object.entries(countsOf(state)).map((each) => each.join(': '))
    report.done.push(`exported to ${path}. ${counts.join(', ')}`)
    return summaryOf(state)
  })
}

export function importState(path: string, options: TierOptions, session: Session): Promise<Result> {
  return reporting(async (report) => {
    const { skip = [], dryRun: isDryRun = false, replicationFactor } = options
    const state = await readStateFile(path)
    const sealer = Sealer.of(settingsOf(options)['millrace.state.secret'])
    await restoreState(state, { skip, sealer }, { ...session, report, isDryRun, replicationFactor })
    if (report.done.length + report.errors.length === 0) report.done.push('nothing was added')
    return { ...summaryOf(state), done: report.done }
  })
}

export function listStates(options: TierOptions): Promise<Result> {
  return withStore(options, async ({ states, damages, report }) => {
    const json = states.map((state) => ({ name: state.name, ...summaryOf(state) }))
    const titles = ['NAME', 'CLUSTER', 'SAVED', 'TOPICS', 'SCHEMAS', 'GROUPS', 'ACLS', 'QUOTAS', 'USERS']
    report.done.push(...table(titles, json.map(Object.values)).split('\n'))
    report.errors.push(...damages)
    return json
  })
}

async function readStateFile(path: string): Promise<ClusterState> {
  if ((await stat(path)).size > STATE_BYTES_MAX) throw new Error(`${path} has more than ${STATE_BYTES_MAX} bytes`)
  try {
    const state = decodeDocument<ClusterState>(await readFile(path), path)
    if (state.savedAtMs !== undefined) return state
  } catch (error) {
    damageOf(error)
  }
  throw new Error(
    `${path} is no export of a state, or has been edited, compressed or saved in another encoding than UTF-8`,
  )
}

function summaryOf(state: ClusterState) {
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
