// Do share groups (KIP-932) keep their promises with real brokers? `npm run sim -- --share` plays many more faults.
//
//   npm run verify -- share-groups [--only kills,order,…] [--broker kafka] [--small]     needs a JDK, and Maven once
//
//   kills         three nodes, 200,000 records, 8 workers, 10 kills of workers and 10 of brokers: each record is
//                 settled, no confirmed accept returns, and no record has two holders
//   order         the same with 1,000 keys and 16 workers that release a tenth: no key is out of order
//   dead-letters  with kills, every rejected record and every one at the delivery count limit is in the dead-letter
//                 topic
//   delay         100,000 delayed records: none is early, p99 is at most 100 ms late, and the others are not held up
//   passing       two million records in one partition, every tenth delayed by a day or behind one key: the others
//                 arrive at half the usual rate or more, and once each though the leader is killed. `--records` sets
//                 another number
//   pruning       after a million acknowledgements the state's log is pruned, and the heaps have not grown
//   clients       Java's share consumer and Kafka's share tools; `--broker kafka` holds Apache Kafka to the same
//   mixed         the group coordinator, the share coordinator and the leader are Java's or ours, in all eight
//                 combinations
//   replace       a Kafka cluster with its default features becomes millrace node by node, under groups of every kind
import { runParts } from './lib/parts.ts'
import { type Report, verify } from './lib/verify.ts'
import { clients } from './share-groups/clients.ts'
import { delay } from './share-groups/delay.ts'
import { deadLetters, kills, order } from './share-groups/kills.ts'
import { mixed, replace } from './share-groups/mixed.ts'
import { passing } from './share-groups/passing.ts'
import { pruning } from './share-groups/pruning.ts'

const options = {
  only: { type: 'string' },
  records: { type: 'string' },
  broker: { type: 'string', default: 'millrace' },
} as const

await verify('share-groups', options, ({ only, broker, records, small, restless }, report) => {
  const parts = {
    kills: (report: Report) => kills(report, small ? 10_000 : 200_000, small ? 2 : 10),
    order: (report: Report) => order(report, small ? 5000 : 100_000, small ? 1 : 5),
    'dead-letters': (report: Report) => deadLetters(report, small ? 3000 : 50_000, small ? 1 : 5),
    delay: (report: Report) => delay(report, small),
    passing: (report: Report) => passing(report, Number(records ?? (small ? 100_000 : 2_000_000)), small),
    pruning: (report: Report) => pruning(report, small ? 30_000 : 1_000_000),
    clients: (report: Report) => clients(report, broker),
    mixed: (report: Report) => mixed(report, small ? 500 : 10_000),
    replace: (report: Report) => replace(report, small ? 1000 : 20_000),
  }
  // The part `pruning` compares the heaps of the same threads over time.
  const smallParts = `kills,order,dead-letters,delay,passing${restless ? '' : ',pruning'}`
  return runParts(parts, only ?? (small ? smallParts : undefined), report)
})
