// Reads and writes the file of `millrace state export`. It has a cluster's state as JSON with a format version and a
// checksum: the same document that brokers save in the store, but not compressed. state.ts calls this file on the
// command's main thread.
//
// Invariant: an export replaces nothing but an earlier export or an empty file, and only once the new one is complete
// on disk.

import { randomUUID } from 'node:crypto'
import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import type { ClusterState } from '../service/backup/state.ts'
import { encodeState, STATE_BYTES_MAX } from '../service/cluster/saved-states.ts'
import { damageOf, decodeDocument } from '../service/format/documents.ts'

/** Only the owner may read an export, because it has the ACLs and the encrypted credentials of users. */
const FILE_MODE = 0o600

/** Throws unless the path is free, an empty file, or an earlier export. */
export async function requireReplaceable(path: string): Promise<void> {
  // The export is renamed into place, which cannot work for stdout and would replace a device or a pipe.
  if (path === '-' || (await isOtherThanFile(path))) throw new Error(`${path} is not a regular file`)

  // Most commands of this family take server.properties as their argument. Given here by mistake, it must survive.
  if (await hasContent(path)) await readStateFile(path)
}

async function isOtherThanFile(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => null)
  return stats !== null && !stats.isFile()
}

async function hasContent(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => null)
  return stats !== null && stats.size > 0
}

export async function writeStateFile(path: string, state: ClusterState): Promise<void> {
  const temporaryPath = `${path}.${randomUUID()}`
  try {
    await writeFile(temporaryPath, encodeState(state), { mode: FILE_MODE, flush: true })
    await rename(temporaryPath, path)
  } finally {
    await rm(temporaryPath, { force: true })
  }
}

/** Throws unless the file is an export whose checksum matches. */
export async function readStateFile(path: string): Promise<ClusterState> {
  const { size } = await stat(path)
  if (size > STATE_BYTES_MAX) throw new Error(`${path} has more than ${STATE_BYTES_MAX} bytes`)

  try {
    const state = decodeDocument<ClusterState>(await readFile(path), path)
    // Other documents of a store, such as manifests, have the same envelope and a valid checksum too.
    if (state.savedAtMs !== undefined) return state
  } catch (error) {
    // This call rethrows any error that does not mean a damaged document, such as a denied read.
    damageOf(error)
  }
  throw new Error(
    `${path} is no export of a state, or has been edited, compressed or saved in another encoding than UTF-8`,
  )
}
