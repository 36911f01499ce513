// Free ports of 127.0.0.1, for servers that start later or restart.
import { once } from 'node:events'
import { createServer } from 'node:net'

/** The range lies below the ephemeral ports, one of which a connection could take before the server starts. */
const [FIRST, LAST] = [10_000, 32_000]
/** Each worker of vitest has a part of the range, so that it cannot take the port of another's stopped node. */
const PARTS = 8
const PART = Number(process.env.VITEST_POOL_ID ?? 0) % PARTS

const handedOut = new Set<number>()

/** No port is handed out twice. The ports at the given distances from the result are free too. */
export async function freePort(distances: readonly number[] = []): Promise<number> {
  for (;;) {
    const port = FIRST + Math.floor(((PART + Math.random()) * (LAST - FIRST)) / PARTS)
    const ports = [0, ...distances].map((distance) => port + distance)
    if (ports.some((each) => handedOut.has(each))) continue
    for (const each of ports) handedOut.add(each)
    if ((await Promise.all(ports.map(canListen))).every(Boolean)) return port
  }
}

export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, () => freePort()))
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
