// Free ports of 127.0.0.1, for servers that start later or restart.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:net'

// The range lies below the ephemeral ports, one of which a connection could take before the server starts.
const FIRST = 10_000
const LAST = 32_000

/**
 * No port is handed out twice, to this process or to another one, as long as this process lives. The ports at the given
 * distances from the result are free too.
 */
export async function freePort(distances: readonly number[] = []): Promise<number> {
  for (;;) {
    const port = FIRST + Math.floor(Math.random() * (LAST - FIRST))
    const ports = [0, ...distances].map((distance) => port + distance)
    const results = await Promise.all(ports.map(async (each) => (await reserve(each)) && (await canListen(each))))
    if (results.every(Boolean)) return port
  }
}

export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, () => freePort()))
}

/**
 * Nothing listens on the port of a node that is stopped or has yet to start, so another test would find it free. The
 * UDP port of the same number serves as its lock, which the kernel releases when this process ends.
 */
async function reserve(port: number): Promise<boolean> {
  const lock = createSocket('udp4').bind(port, '127.0.0.1').unref()
  try {
    await once(lock, 'listening')
    return true
  } catch {
    lock.close()
    return false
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
