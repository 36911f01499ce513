// Opens a broker's log directories at its start, and formats them where it may.
//
// Thread: control.

import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import type { Native } from '../../../base/native/contract.ts'
import { warnOfDamagedFile } from '../../../base/observe/damaged-file.ts'
import type { Log } from '../../../base/observe/log.ts'
import { mendIdentities } from '../../../cluster/raft/store/copies/identity-copy.ts'
import { hasMetadataLog, locateMetadata } from '../../../cluster/raft/store/metadata-location.ts'
import { DataDirectories } from './data-directories.ts'

export async function openDirectories(
  env: Env,
  settings: Settings,
  native: Native,
  log: Log,
): Promise<DataDirectories> {
  const { 'log.dirs': paths, 'metadata.log.dir': metadataLogDir, 'node.id': nodeId, cluster } = settings
  const { disk } = env
  for (const path of await mendIdentities(disk, [...paths, metadataLogDir ?? paths[0]!], nodeId))
    warnOfDamagedFile(log, path)
  const open = async (isAlone: boolean) => {
    const opened = await DataDirectories.open(env, paths, nodeId, native, isAlone, metadataLogDir)
    const { clusterId } = opened.metadata
    for (const { path, isNew } of opened.all)
      if (isNew) log.info({ clusterId }, `${path} was empty, and is formatted now`)
    return opened
  }
  // A sole controller without metadata starts as a single node does: it formats its directories, unless it finds
  // partitions.
  if (cluster?.isSoleController && !(await hasMetadataLog(disk, await locateMetadata(disk, paths, metadataLogDir))))
    (await open(true)).unlock()
  return open(cluster === null)
}
