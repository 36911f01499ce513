// The entry of the mirror's thread, which server/broker/mirror/node-mirrors.ts starts and stops.

import { parentPort, workerData } from 'node:worker_threads'
import { readMirrorSource } from '../../base/config/mirror-sources.ts'
import type { Settings } from '../../base/config/settings.ts'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import type { MirrorQuery, SourceSurvey } from '../../base/model/mirror.ts'
import { queryMirrors } from '../../client/admin/mirrors.ts'
import type { MirrorThreadApi, MirrorThreadHost } from './contract.ts'
import { MirrorCoordinator } from './coordinator.ts'
import { activeGroupsOf, sourceGroups } from './groups/source-groups.ts'
import { namesOf, OwnCluster } from './local.ts'
import { Remarks } from './remarks.ts'
import { Registries } from './schemas.ts'
import { firstLineOf, matchingTopics, Source, sourceNamed } from './source.ts'

let settings: Settings = workerData
let coordinator: MirrorCoordinator | null = null

const api: MirrorThreadApi = {
  coordinate(isOn) {
    if (!isOn) coordinator?.close()
    coordinator = isOn ? (coordinator ?? new MirrorCoordinator(() => settings, host.call)) : null
    coordinator?.wake()
  },

  async querySource(query) {
    if (query.type === 'rehearsal') {
      if (coordinator === null) throw new Error(`broker ${settings['node.id']} does not coordinate mirrors now`)
      return coordinator.rehearse(query.source, query.names)
    }
    return reading<unknown>(query.source, sourceNamed(settings, query.source), (source) => {
      if (query.type === 'survey') return survey(source, query)
      if (query.type === 'schemaConflicts') return schemaConflicts(source, query.names)
      return source.atAny((broker) => queryMirrors(broker, 'stored'))
    })
  },

  async readSource(name, clusterId) {
    const found = readMirrorSource(settings.mirrorOrigin, name)
    if (found !== null) await reading(name, new Source(found), (source) => source.metadata([], clusterId))
    return found
  },

  useSources(mirrorSources, changed) {
    settings = { ...settings, mirrorSources }
    coordinator?.reconnect(changed)
  },
}

/** Closes the source afterwards. */
async function reading<Result>(name: string, source: Source, read: (source: Source) => Promise<Result>) {
  try {
    return await read(source)
  } catch (error) {
    throw new Error(`${name} cannot be read: ${firstLineOf(error)}`)
  } finally {
    source.router.close()
  }
}

async function survey(source: Source, query: MirrorQuery): Promise<SourceSurvey> {
  const { metadata, topics } = await source.surveyChosen((metadata) => [
    ...query.names.flatMap((name) => metadata.topics.get(name) ?? []),
    ...matchingTopics(metadata, query.topics),
  ])

  // Only a command of an earlier release asks for groups here. A later one has the coordinator rehearse.
  const remarks = new Remarks()
  const groups =
    query.groups === '' ? [] : await sourceGroups({ source, metadata, remarks, isFinal: true }, query.groups)
  const [error] = remarks.lines(['failure', 'problem'], namesOf(topics))
  if (error !== undefined) throw new Error(error)
  return { clusterId: metadata.clusterId, topics, activeGroups: activeGroupsOf(groups, namesOf(topics)) }
}

async function schemaConflicts(source: Source, names: readonly string[]): Promise<string[]> {
  const own = new OwnCluster(host.call.route)
  try {
    const metadata = await source.metadata(null, null)
    const differences = await new Registries().compare({ source, metadata, local: await own.look() })
    return names.flatMap((name) => differences.conflictIn(name) ?? [])
  } finally {
    own.close()
  }
}

const host = new ThreadCalls<MirrorThreadHost, MirrorThreadApi>(parentPort!, api, {
  rejecting: ['querySource', 'readSource'],
})
