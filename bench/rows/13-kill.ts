// Measures the time from a restart after kill -9 until a broker is ready and acknowledges a record.
//
// The row fails if an acknowledged record is lost or duplicated.
//
// A broker is ready when it responds to Metadata. Kafka also waits for the session of its previous incarnation to
// expire.

import { untilProduced } from '../compare/admin.ts'
import type { Values } from '../compare/pairs.ts'
import type { Row } from '../compare/run.ts'
import { GB, less, more } from '../compare/values.ts'

const PARTITIONS = 4
const RECOVERY_TIMEOUT_MS = 600_000
const BATCHES: Record<string, Values> = {
  '128 KB batches': { records: 128, recordBytes: 1000, connections: 4, inflight: 4 },
  '1-record batches': { records: 1, recordBytes: 1000, connections: 100, inflight: 8 },
}

export default {
  number: 13,
  name: 'kill',
  title: 'A start after kill −9',
  durability:
    'with acks=1, acknowledged records survive the process on both sides. Kafka is ready only when its previous session has ' +
    'expired: broker.session.timeout.ms, 9 s by default',
  floor: 'the scan of a journal',
  targets: { readySeconds: { ratio: 5, most: 1 } },
  byVariant: { '1-record batches': { targets: { readySeconds: { ratio: 20, most: 1 } } } },
  measures: {
    readySeconds: less('ready', 's'),
    producedSeconds: less('first record acknowledged', 's'),
    writtenGb: more('written before', 'GB'),
  },
  variants: Object.keys(BATCHES),
  async sample(run) {
    const bytes = run.options.bytes ?? run.size(run.variant === '1-record batches' ? 2 * GB : 8 * GB, GB / 32)
    const first = await run.start()
    const topic = await run.topic({ partitions: PARTITIONS })
    const probed = await run.topic({ partitions: 1 })
    const load = { topic, partitions: PARTITIONS, ...BATCHES[run.variant], acks: 1, verify: 1 }
    const written = await run.load('produce', { ...load, bytesMax: bytes })
    await first.kill()
    const second = await run.start()
    const readySeconds = second.startMs / 1000
    await untilProduced(second, probed, RECOVERY_TIMEOUT_MS)
    const producedSeconds = (performance.now() - second.startedAt) / 1000
    await run.readBack({ topic, partitions: PARTITIONS }, written)
    return { values: { readySeconds, producedSeconds, writtenGb: written.bytes / GB }, load: written }
  },
} satisfies Row
