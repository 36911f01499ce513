// `millrace cluster rescue`: makes a stopped controller the only voter, by appending to its metadata log.

import { loadSettings, type SettingsSources } from '../../../base/config/settings.ts'
import { lockDirectory } from '../../../base/lib/directory-lock.ts'
import { realEnv } from '../../../base/lib/real-env.ts'
import { loadNative } from '../../../base/native/load.ts'
import { LogDirectoryError, readLogDirectory } from '../../../cluster/raft/store/log-directory.ts'
import { locateMetadata } from '../../../cluster/raft/store/metadata-location.ts'
import { nameSoleVoter } from '../../../cluster/raft/store/sole-voter.ts'
import { controllerEndpoint } from '../../../server/broker/directories/formatting.ts'
import { writeRescueNote } from '../../../server/broker/directories/rescue-note.ts'

export interface Rescued {
  readonly path: string
  readonly node: number
  readonly records: number
}

/** Throws, with the reason, if nothing was changed. */
export async function rescue(sources: SettingsSources): Promise<Rescued> {
  const { settings } = loadSettings(sources)
  if (!settings['process.roles'].includes('controller'))
    throw new Error('the node is not a controller: see process.roles')
  const env = realEnv()
  const { crc32c, lockFile } = loadNative()
  const path = await locateMetadata(env.disk, settings['log.dirs'], settings['metadata.log.dir'])
  const directory = await readLogDirectory(env.disk, path)
  if (directory === null) throw new LogDirectoryError(`${path} has no meta.properties, so it belongs to no cluster`)
  const node = settings['node.id']
  if (directory.nodeId !== node) throw new LogDirectoryError(`${path} belongs to node ${directory.nodeId}`)
  const unlock = await lockDirectory(path, lockFile)
  try {
    const self = { id: node, directoryId: directory.directoryId, endpoints: [controllerEndpoint(settings)] }
    const records = await nameSoleVoter(env, path, crc32c, self)
    await writeRescueNote(env.disk, path)
    return { path, node, records }
  } finally {
    unlock()
  }
}
