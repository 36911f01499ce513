// Seeded corrupt input on the add-on's sockets: frames, frames inside TLS, and the handshakes and records of TLS
// itself.
import { expect, onTestFinished, test } from 'vitest'
import { CLOSED_BAD_FRAME_LENGTH, CLOSED_BY_PEER } from '../../../src/base/native/contract.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { seededIntegers } from '../../kit/random.ts'
import { corrupted, ROUNDS, SEED } from './corruption.ts'
import { framed, SmallShard } from './small-shard.ts'
import { node, Peer, relayed, TlsShard } from './tls-shard.ts'

const native = loadNative({ ...process.env, MILLRACE_NATIVE: 'on' })
const CONNECTIONS = ROUNDS / 10
const FRAME_BYTES_MIN = 8
/** Every frame fits in a block, so none waits for an assignment. */
const LIMITS = { frameBytesMax: 60_000, firstFrameBytesMax: 60_000 }

/** Returns the frames that a reactor must find in a stream, and the reason for which the connection must end. */
function split(stream: Buffer): { frames: string[]; reason: number } {
  const frames: string[] = []
  for (let at = 0; at + 4 <= stream.length;) {
    const length = stream.readInt32BE(at)
    if (length < FRAME_BYTES_MIN || length > LIMITS.frameBytesMax) return { frames, reason: CLOSED_BAD_FRAME_LENGTH }
    at += 4 + length
    if (at <= stream.length) frames.push(stream.toString('base64', at - length, at))
  }
  return { frames, reason: CLOSED_BY_PEER }
}

/** Waits for the end of the only connection, frees its number, and resolves to the reason. */
async function ended(shard: SmallShard): Promise<number> {
  await shard.until(() => shard.happenings.length > 0)
  const [kind, connection, reason] = shard.happenings.pop()!
  shard.forget(connection as number)
  shard.flush()
  expect([kind, shard.holders]).toEqual(['closed', 0])
  return reason as number
}

test.each(['plain', 'secure'] as const)('a %s stream is split up to its first bad length', async (kind) => {
  const random = seededIntegers(SEED)
  const shard = kind === 'plain' ? new SmallShard(native, LIMITS) : new TlsShard(native, {}, LIMITS)
  if (kind === 'plain') onTestFinished(() => shard.closeAll())
  const reasons = new Set<number>()
  const randomFrame = () => {
    const frame = framed(Buffer.alloc(FRAME_BYTES_MIN + random(random(3) === 0 ? 59_000 : 40), random(256)))
    return random(4) === 0 ? corrupted(frame, random) : frame
  }
  for (let round = 0; round < CONNECTIONS; round++) {
    const stream = Buffer.concat(Array.from({ length: 2 + random(12) }, randomFrame))
    Peer[kind](shard.port).socket.end(stream)
    const reason = await ended(shard)
    const frames = shard.frames.splice(0).map(({ bytes }) => bytes.toString('base64'))
    expect({ frames, reason }, `seed ${SEED}, round ${round}`).toEqual(split(stream))
    reasons.add(reason)
  }
  expect(reasons).toEqual(new Set([CLOSED_BY_PEER, CLOSED_BAD_FRAME_LENGTH]))
})

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'corrupt %s alters no frame, and harms no other client',
  async (maxVersion) => {
    const shard = new TlsShard(native, { peerCertificate: 'required' })
    const request = Buffer.alloc(300, 'a request')
    const frames = new Set<string>()
    shard.echo((bytes) => {
      frames.add(Buffer.from(bytes).toString())
      return bytes
    })
    for (let round = 0; round < CONNECTIONS; round++) {
      const random = seededIntegers(SEED + round)
      // The client's first two writes are its part of the handshake. The corrupt write is its last.
      let intactWrites = round % 4
      const { socket } = relayed(
        shard.port,
        (bytes, wire) => {
          if (intactWrites-- > 0) wire.write(bytes)
          else if (wire.writable) wire.end(corrupted(bytes, random))
        },
        { ...node, maxVersion },
      )
      socket.on('data', () => socket.write(framed(request))).write(framed(request))
      if ((await shard.outcome(round)).descriptor >= 0) await ended(shard)
    }
    expect([...frames]).toEqual([request.toString()])
    expect(shard.outcomes.filter(({ descriptor }) => descriptor < 0).length).toBeGreaterThan(CONNECTIONS / 4)
    const healthy = Peer.secure(shard.port, node)
    healthy.socket.write(framed(request))
    expect(await healthy.got(request.length)).toEqual(request)
  },
)
