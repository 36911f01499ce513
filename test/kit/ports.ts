import { once } from 'node:events'
import { createServer } from 'node:net'

/** Above them are the ports that the kernel gives to connections: one of those may be taken before the server starts. */
const [FIRST, LAST] = [10_000, 32_000]

/** A port of 127.0.0.1 for a server that starts later, and restarts. The ports at these distances from it are free, too. */
export async function freePort(distances: readonly number[] = []): Promise<number> {
  for (;;) {
    const port = FIRST + Math.floor(Math.random() * (LAST - FIRST))
    const isFree = await Promise.all([0, ...distances].map((distance) => canListen(port + distance)))
    if (isFree.every(Boolean)) return port
  }
}

async function canListen(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1')
  try {
    await once(server, 'listening')
  } catch {
    return false
  }
  server.close()
  await once(server, 'close')
  return true
}
