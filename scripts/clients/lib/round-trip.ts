// Checks that a client consumes what it has produced: every line once, byte for byte, in the order of its partition.

import { Client } from '../../../test/kit/client.ts'
import { createTopic, storedCodecs } from '../../../test/verify/lib/records.ts'
import type { OpenBroker } from './brokers.ts'
import type { InstalledClient, ProduceParameters } from './client.ts'
import { readBack } from './read-back.ts'

const PARTITIONS = 6

/** `file` has the `lines`. Rejects unless they come back, and the broker has stored them with the client's codec. */
export async function roundTrip(
  client: InstalledClient,
  broker: OpenBroker,
  { topic, file, codec }: Pick<ProduceParameters, 'topic' | 'file' | 'codec'>,
  lines: readonly Buffer[],
): Promise<void> {
  const connection = await Client.connect(broker.port)
  try {
    await createTopic(connection, topic, PARTITIONS)
    const shared = { bootstrap: broker.address, topic, partitions: PARTITIONS }
    await client.produce(client.installation, { ...shared, codec, file })
    const group = client.groupOnly ? `${topic}-readers` : null
    const reading = { ...shared, group, strategy: 'eager', commit: client.commits[0]!, sessionMs: 10_000 }
    await readBack(client, client.installation, reading, lines)
    const stored = await storedCodecs(connection, topic, PARTITIONS)
    if (stored !== codec) throw new Error(`stored as ${stored}`)
  } finally {
    connection.close()
  }
}
