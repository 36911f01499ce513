// Measures the CPU and the latency of a commit, when fifty transactional producers commit at once.
import type { Row } from '../compare/run.ts'
import { bootstrapOf } from '../compare/server.ts'
import { readTransactions, runTransactions } from '../compare/transactions.ts'
import { less, more } from '../compare/values.ts'

export default {
  number: 21,
  name: 'transactions',
  title: '50 producers, transactions of 100 records of 100 B over 6 partitions, a tenth of them aborted',
  durability: {
    durable:
      'millrace responds when records, markers and transaction state are fsynced; so does Kafka with the settings ' +
      '`flushed`, and otherwise when they are in the page cache',
    os:
      'both acknowledge records from the page cache; before a commit completes, millrace fsyncs them and the outcome, ' +
      'and Kafka does not',
  },
  targets: { commitsPerCpuSecond: { ratio: 2 }, p99: { ratio: 1 } },
  measures: {
    commits: more('commits', '/s'),
    commitsPerCpuSecond: more('commits', 'per CPU-second with write-back'),
    commitsPerProcessCpuSecond: more('commits', 'per CPU-second of the broker alone'),
    p50: less('p50 of a commit', 'ms'),
    p99: less('p99 of a commit', 'ms'),
  },
  variants: ['closed loop'],
  keepsServer: true,
  pace: 'commits',
  async sample(run) {
    const partitions = 6
    const topic = await run.topic({ partitions })
    const endCharge = run.charge()
    const load = await runTransactions(bootstrapOf(run.server), {
      topic,
      partitions,
      producers: 50,
      records: 100,
      recordBytes: 100,
      warmUpSeconds: run.size(5, 1),
      seconds: run.size(15, 2),
    })
    const cpu = endCharge()
    await readTransactions(bootstrapOf(run.server), { topic, partitions }, load)
    const values = {
      commits: load.commits / load.seconds,
      commitsPerCpuSecond: load.commits / cpu.charged,
      commitsPerProcessCpuSecond: load.commits / cpu.process,
      p50: load.p50Ns / 1e6,
      p99: load.p99Ns / 1e6,
    }
    return { values, cpu }
  },
} satisfies Row
