// Names sockets that only processes of this machine can reach, and that belong to one directory.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { rmSync, statSync } from 'node:fs'
import { connect, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isLinux, isWindows } from './platform.ts'

/**
 * Every path to the directory gives the same name. On Linux it is in the abstract namespace, which has no permissions.
 */
export function localSocketPath(directory: string, purpose: string): string {
  // As numbers, two inodes above 2^53 may look the same.
  const { dev, ino } = statSync(directory, { bigint: true })
  const name = `millrace-directory-${dev}-${ino}${purpose}`
  if (isLinux) return `\0${name}`
  if (isWindows) return `\\\\.\\pipe\\${name}`
  // The path of a socket may have only 103 bytes on macOS.
  return join(tmpdir(), `millrace-${createHash('sha256').update(name).digest('hex').slice(0, 16)}`)
}

/** Rejects with EADDRINUSE if a process listens there. On macOS the file of a killed one stays, and is replaced. */
export async function listenLocally(server: Server, path: string): Promise<void> {
  try {
    await listen(server, path)
  } catch (error) {
    if (isLinux || isWindows || !(await isAbandoned(path))) throw error
    rmSync(path, { force: true })
    await listen(server, path)
  }
}

async function listen(server: Server, path: string): Promise<void> {
  // Without `exclusive`, the workers of a node:cluster would share the socket.
  await once(server.listen({ path, exclusive: true }), 'listening')
}

async function isAbandoned(path: string): Promise<boolean> {
  const socket = connect({ path })
  const code = await once(socket, 'connect').then(
    () => null,
    (error: NodeJS.ErrnoException) => error.code,
  )
  socket.destroy()
  return code === 'ECONNREFUSED' || code === 'ENOENT'
}
