// Measures the compaction of one partition with three million records of 200 bytes and 400,000 keys.
//
// The row fails unless exactly the last record of each key is left.
import { COMPACTED_TOPIC, dirtyLog, FULL_RECORDS, measureCompaction } from '../compare/compaction.ts'
import type { Row } from '../compare/run.ts'
import { chargedCpu, less, processCpu } from '../compare/values.ts'

export default {
  number: 25,
  name: 'compaction',
  title: 'Compaction of records of 200 B, 7.5 for a key',
  durability: 'both fsync a cleaned segment before it replaces the old one',
  floor: 'reading the log twice, hashing each key, and writing what is left',
  targets: { cpuSeconds: { ratio: 2 } },
  measures: { cpuSeconds: chargedCpu('s'), processCpuSeconds: processCpu('s'), seconds: less('duration', 's') },
  variants: ['none', 'lz4', 'zstd'],
  keepsServer: true,
  async sample(run) {
    const log = dirtyLog(run.size(FULL_RECORDS, 10_000), run.variant)
    const cpu = await measureCompaction(run.server, await run.topic(COMPACTED_TOPIC), log, async (compact) => {
      run.settle()
      const endCharge = run.charge()
      await compact()
      return endCharge()
    })
    return { cpu, values: { cpuSeconds: cpu.charged, processCpuSeconds: cpu.process, seconds: cpu.seconds } }
  },
} satisfies Row
