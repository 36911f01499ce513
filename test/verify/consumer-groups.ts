// Checks consumer groups (KIP-848) and streams groups (KIP-1071) beside Apache Kafka. `npm run clients` has the real
// clients on one node.
//
//   npm run verify -- consumer-groups [--only responses,settling,…] [--clients franz-go,…] [--seed N] [--small]
//     needs a JDK, and Maven once
//
//   responses  both brokers get the same random heartbeats, commits and describes, and respond alike but for
//              assignments and times
//   settling   500 members over 1,000 partitions settle at least twice as soon, when they start together and after one
//              join
//   moves      in a mixed cluster the coordinator moves 20 times between the makes, and no member is fenced;
//              streams-moves does so too
//   failover   real clients lose no record and share no partition while members and the coordinator are killed
//   directory  Kafka's directory moves to millrace and back under live classic, consumer and streams groups
//   conversions  Java consumers of both protocols convert groups at every moment of a rebalance, and none is fenced
import { conversions } from './consumer-groups/conversions.ts'
import { directoryMoves } from './consumer-groups/directory.ts'
import { failover } from './consumer-groups/failover.ts'
import { moves } from './consumer-groups/moves.ts'
import { responses } from './consumer-groups/responses.ts'
import { settling } from './consumer-groups/settling.ts'
import { runParts } from './lib/parts.ts'
import { type Report, SEED_OPTION, verify } from './lib/verify.ts'

const options = {
  only: { type: 'string' },
  clients: { type: 'string', default: 'apache-kafka,confluent-python,franz-go,platformatic' },
  seed: SEED_OPTION,
} as const

await verify('consumer-groups', options, ({ only, clients, seed, small }, report) => {
  const parts = {
    responses: (report: Report) => responses(report, Number(seed), small ? 400 : 5000),
    settling: (report: Report) => settling(report, small ? 50 : 500),
    moves: (report: Report) => moves(report, small ? 2 : 20, false),
    'streams-moves': (report: Report) => moves(report, small ? 2 : 20, true),
    failover: (report: Report) => failover(report, clients.split(',')),
    directory: directoryMoves,
    conversions: (report: Report) => conversions(report, small ? 400 : 100),
  }
  return runParts(parts, only ?? (small ? 'responses' : undefined), report)
})
