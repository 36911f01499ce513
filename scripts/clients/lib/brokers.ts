// The broker that a script runs against: a new millrace, a new Apache Kafka, or one that is already running.

import { join } from 'node:path'
import { startBroker } from '../../../test/kit/broker-process.ts'
import { startCluster } from '../../../test/kit/cluster.ts'
import { startKafka } from '../../../test/kit/kafka-process.ts'
import type { NodeSettings } from '../../../test/kit/settings.ts'

export interface OpenBroker {
  readonly port: number
  /** The bootstrap servers. */
  readonly address: string
  stop(): Promise<unknown>
}

/** `which` is millrace, kafka or 127.0.0.1:PORT. */
export async function openBroker(
  which: string,
  directory: string,
  settings: NodeSettings = {},
  nodes = 1,
): Promise<OpenBroker> {
  if (which !== 'kafka' && which !== 'millrace') {
    const found = /^127\.0\.0\.1:(\d+)$/.exec(which)
    if (found === null) throw new Error(`the broker must be millrace, kafka or 127.0.0.1:PORT, not ${which}`)
    return { port: Number(found[1]), address: which, stop: async () => undefined }
  }
  if (nodes > 1) {
    const ids = Array.from({ length: nodes }, (_, index) => index + 1)
    const cluster = await startCluster(directory, { ids, settings, isKafka: () => which === 'kafka' })
    return { port: cluster.portOf(1), address: ids.map(cluster.addressOf).join(), stop: () => cluster.close() }
  }
  const options = {
    directory: join(directory, which),
    settings: { 'group.initial.rebalance.delay.ms': 0, ...settings },
  }
  const node = await (which === 'kafka' ? startKafka(options) : startBroker({ ...options, shards: 2 }))
  return { port: node.port, address: `127.0.0.1:${node.port}`, stop: () => node.kill() }
}
