// Measures how much of a limited disk, such as a cloud volume, reaches the producers.

import { limitDisk, ownCgroup } from '../compare/disk-limit.ts'
import { ACKS_ALL } from '../compare/durability.ts'
import { EVERYDAY } from '../compare/everyday.ts'
import type { Row, Workload } from '../compare/run.ts'
import { BYTE_MEASURES, DEVICE_MEASURES, more } from '../compare/values.ts'

const BYTES_PER_SECOND = 250e6

function limited(workload: (typeof EVERYDAY)['java']): Workload {
  return {
    ...workload,
    measures: { ...BYTE_MEASURES, ofLimit: more('share of the limit, with write-back', '×'), ...DEVICE_MEASURES },
    async sample(run) {
      const lift = limitDisk(run.server.pids, run.options.directory, BYTES_PER_SECOND)
      const { values, load, cpu } = await workload.sample(run).finally(lift)
      return { load, cpu, values: { ...values, ofLimit: load.bytes / cpu.seconds / BYTES_PER_SECOND } }
    },
  }
}

export default {
  number: 26,
  name: 'limited-disk',
  title: "Java's defaults on a disk limited to 250 MB/s, acks=all",
  durability: ACKS_ALL,
  variants: ['java', 'java-48'],
  ...limited(EVERYDAY.java),
  byVariant: { 'java-48': limited(EVERYDAY['java-48']) },
  keepsServer: true,
  // Version 1 does not limit write-back, which is how Kafka's records reach the disk.
  admits: (peer) => peer.name !== 'kafka' || ownCgroup().version === 2,
} satisfies Row
