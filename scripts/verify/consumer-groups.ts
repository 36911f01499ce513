// Checks consumer groups (KIP-848) and streams groups (KIP-1071) beside Apache Kafka. `npm run clients` has the real clients on one node.
//
//   npm run verify -- consumer-groups [--only responses,settling,moves,streams-moves] [--seed N] [--small]     needs a JDK, and Maven once
//
//   responses  both brokers get the same random heartbeats, commits and describes, and respond alike but for assignments and times
//   settling   500 members over 1,000 partitions settle at least twice as soon, when they start together and after one join
//   moves      in a mixed cluster the coordinator moves 20 times between the makes, and no member is fenced; streams-moves does so too
import { moves } from './consumer-groups/moves.ts'
import { responses } from './consumer-groups/responses.ts'
import { settling } from './consumer-groups/settling.ts'
import { runParts } from './lib/parts.ts'
import { type Report, verify } from './lib/verify.ts'

const options = { only: { type: 'string' }, seed: { type: 'string', default: `${Date.now() % 1e6}` } } as const

await verify('consumer-groups', options, ({ only, seed, small }, report) => {
  const parts = {
    responses: (report: Report) => responses(report, Number(seed), small ? 400 : 5000),
    settling: (report: Report) => settling(report, small ? 50 : 500),
    moves: (report: Report) => moves(report, small ? 2 : 20, false),
    'streams-moves': (report: Report) => moves(report, small ? 2 : 20, true),
  }
  return runParts(parts, only ?? (small ? 'responses' : undefined), report)
})
