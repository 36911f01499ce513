// The modes of all files and directories that millrace creates for its data. Records, and even the names of topics, are
// for its own user only. The umask takes rights from these modes, and adds none.
import { chmod, stat } from 'node:fs/promises'

export const PRIVATE_FILE = 0o600
export const PRIVATE_DIRECTORY = 0o700
const OF_OTHER_USERS = 0o077

export function isPrivate({ mode }: { readonly mode: number }): boolean {
  return (mode & OF_OTHER_USERS) === 0
}

/** Takes all rights on a file or a directory from other users. */
export async function makePrivate(path: string): Promise<void> {
  const status = await stat(path)
  if (!isPrivate(status)) await chmod(path, status.mode & ~OF_OTHER_USERS)
}
