// Do brokers of Apache Kafka and of millrace form one cluster? Each partition has one replica on a Kafka broker and two
// on millrace's. Each of them leads and follows, is killed, and restarts.
//
//   npm run verify -- mixed [--controllers kafka,millrace] [--only kills,transactions,upkeep] [--small] [--keep]
//
//   kills         producers and a group continue, and a record that only the killed leader had is truncated
//   transactions  transactions are atomic, whichever broker is the coordinator or a leader
//   upkeep        compaction, retention and DeleteRecords reach all replicas, whichever broker leads
//
// It needs kcat, a JDK, and Maven once.
import { startCluster } from '../kit/cluster.ts'
import { runParts } from './lib/parts.ts'
import { type Report, verify } from './lib/verify.ts'
import { kills } from './mixed/kills.ts'
import { transactions } from './mixed/transactions.ts'
import { upkeep } from './mixed/upkeep.ts'

const PARTS = { kills, transactions, upkeep }
const CONTROLLER = 1
const KAFKA = 2
const SETTINGS = {
  'broker.heartbeat.interval.ms': 500,
  'broker.session.timeout.ms': 5000,
  'auto.leader.rebalance.enable': false,
  'min.insync.replicas': 2,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 6,
  'group.initial.rebalance.delay.ms': 0,
  'log.initial.task.delay.ms': 500,
  'log.retention.check.interval.ms': 500,
  'log.cleaner.backoff.ms': 500,
}

await verify('mixed', { controllers: { type: 'string' }, only: { type: 'string' } }, (flags, report) => {
  const under = (controller: 'kafka' | 'millrace') => async (report: Report) => {
    const cluster = await startCluster(report.directory, {
      ids: [CONTROLLER, KAFKA, 3, 4],
      settings: SETTINGS,
      isKafka: (id) => id === KAFKA || (id === CONTROLLER && controller === 'kafka'),
      rolesOf: (id) => (id === CONTROLLER ? 'controller' : 'broker'),
    })
    const names = flags.only ?? (flags.small ? 'transactions' : Object.keys(PARTS).join())
    for (const name of names.split(',')) await PARTS[name as keyof typeof PARTS](cluster, report, flags.small)
    await cluster.close()
  }
  // At the small size, secure-mixed.ts has millrace's controller.
  const controllers = flags.controllers ?? (flags.small ? 'kafka' : undefined)
  return runParts({ kafka: under('kafka'), millrace: under('millrace') }, controllers, report)
})
