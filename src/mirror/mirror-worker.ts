// The entry of the mirror's thread, which broker/mirror/node-mirrors.ts starts and stops.

import { parentPort, workerData } from 'node:worker_threads'
import { queryMirrors } from '../client/admin/mirrors.ts'
import type { Settings } from '../config/settings.ts'
import { ThreadCalls } from '../lib/thread-calls.ts'
import type { MirrorQuery, SourceSurvey } from '../model/mirror.ts'
import type { MirrorThreadApi, MirrorThreadHost } from './contract.ts'
import { MirrorCoordinator } from './coordinator.ts'
import { firstLineOf, matchingTopics, type Source, sourceNamed } from './source.ts'
import { activeGroupsOf, completeGroups } from './source-groups.ts'

const settings: Settings = workerData
let coordinator: MirrorCoordinator | null = null

const api: MirrorThreadApi = {
  coordinate(isOn) {
    if (!isOn) coordinator?.close()
    coordinator = isOn ? (coordinator ?? new MirrorCoordinator(settings, host.call)) : null
    coordinator?.wake()
  },
  async querySource(query) {
    const source = sourceNamed(settings, query.source)
    try {
      return await (query.type === 'survey'
        ? survey(source, query)
        : source.atAny((broker) => queryMirrors(broker, 'stored')))
    } catch (error) {
      throw new Error(`${query.source} cannot be read: ${firstLineOf(error)}`)
    } finally {
      source.router.close()
    }
  },
}

async function survey(source: Source, { names, topics: pattern, groups }: MirrorQuery): Promise<SourceSurvey> {
  const metadata = await source.metadata(null, null)
  const wanted = new Set([
    ...names.flatMap((name) => metadata.topics.get(name) ?? []),
    ...matchingTopics(metadata, pattern),
  ])
  const topics = await source.survey([...wanted])
  const found = groups === '' ? [] : await completeGroups(source, metadata, groups)
  return { clusterId: metadata.clusterId, topics, activeGroups: activeGroupsOf(found, topics) }
}

const host = new ThreadCalls<MirrorThreadHost, MirrorThreadApi>(parentPort!, api, { rejecting: ['querySource'] })
