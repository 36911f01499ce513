// What do 100,000 partitions cost a cluster in time, in memory, and in stalls of the control threads? A stalled control
// thread neither sends heartbeats nor responds to them.
//
//   npm run verify -- many-partitions [--only controller,one,three] [--topics 200] [--partitions 500] [--restarts 20]
//       [--node-restarts 2] [--small]
//
//   controller   the controller, its log and the metadata alone, in this process
//   one          a node that is broker and controller
//   three        three such nodes
//
// No control thread may stall for 50 ms while its node takes part. Rolling restarts must not double the memory of the
// metadata: there are `--restarts` of the controller's brokers, and `--node-restarts` of real nodes, which take longer.
import { runParts } from './lib/parts.ts'
import { type Report, verify } from './lib/verify.ts'
import { measureController } from './many-partitions/controller.ts'
import { measureNodes } from './many-partitions/nodes.ts'
import { Table } from './many-partitions/table.ts'

const options = {
  only: { type: 'string' },
  topics: { type: 'string', default: '200' },
  partitions: { type: 'string', default: '500' },
  restarts: { type: 'string', default: '20' },
  'node-restarts': { type: 'string', default: '2' },
} as const

await verify('many-partitions', options, async ({ small, ...flags }, report) => {
  const size = { topics: small ? 4 : Number(flags.topics), partitions: Number(flags.partitions), isSmall: small }
  const part = (restarts: string, measure: (table: Table) => Promise<void>) => async (report: Report) => {
    const table = new Table(report, { ...size, restarts: small ? 1 : Number(restarts) })
    await measure(table)
    table.checkStalls()
  }
  const parts = {
    controller: part(flags.restarts, measureController),
    one: part(flags['node-restarts'], (table) => measureNodes(table, [1])),
    three: part(flags['node-restarts'], (table) => measureNodes(table, [1, 2, 3])),
  }
  report.say(`${size.topics * size.partitions} partitions`)
  await runParts(parts, flags.only, report)
})
