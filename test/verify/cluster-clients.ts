// Do clients and tools work with a cluster of three, through each of its nodes, also through one with stale metadata?
//
//   npm run verify -- cluster-clients [--only trips,stale,…] [--clients kcat,kafkajs,…] [--maker kafka] [--small]
//     [--keep]
//
//   trips     records that a client produces through any node come back intact, from partitions on all nodes
//   stale     clients continue while topics are recreated, and nodes change ports, are suspended or are isolated
//   groups    each group finds its coordinator, and resumes at its committed offsets through another node
//   tools     Apache Kafka's command line tools work
//   replicas  the tools for replicas print the same as on Apache Kafka; `--maker kafka` records what they print there
//   failover  leaders and coordinators are killed under every client; with `--maker kafka` in a cluster of Apache Kafka
//
// `--small` runs trips, groups and failover with two clients. The script needs what `npm run clients` needs.
import { CLIENT_KEYS, installClient } from '../../scripts/clients/lib/client.ts'
import { failover } from './cluster-clients/failover.ts'
import { groups } from './cluster-clients/groups.ts'
import type { Scenario } from './cluster-clients/lines.ts'
import { replicas } from './cluster-clients/replicas.ts'
import { stale } from './cluster-clients/stale.ts'
import { tools } from './cluster-clients/tools.ts'
import { trips } from './cluster-clients/trips.ts'
import { runParts } from './lib/parts.ts'
import { type Report, verify } from './lib/verify.ts'

/** One client of each implementation. */
const MAIN_CLIENTS = ['kcat', 'apache-kafka', 'kafkajs', 'franz-go']
const SMALL_CLIENTS = ['kcat', 'kafkajs']

const options = {
  only: { type: 'string' },
  clients: { type: 'string' },
  maker: { type: 'string', default: 'millrace' },
} as const

await verify('cluster-clients', options, ({ only, clients: chosen, maker, small }, report) => {
  const part =
    (play: (scenario: Scenario) => Promise<void>, keys = small ? SMALL_CLIENTS : MAIN_CLIENTS) =>
    async (report: Report) => {
      const clients = await Promise.all((chosen?.split(',') ?? keys).map(installClient))
      await play({ ...report, clients, isKafka: maker === 'kafka', isSmall: small })
    }
  const parts = {
    trips: part(trips),
    stale: part(stale),
    groups: part(groups),
    tools: part(tools, []),
    replicas: part(replicas, []),
    failover: part(failover, small ? SMALL_CLIENTS : CLIENT_KEYS),
  }
  return runParts(parts, only ?? (small ? 'trips,groups,failover' : undefined), report)
})
