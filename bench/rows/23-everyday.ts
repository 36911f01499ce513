// Measures one node with untuned clients.

import { ACKS_ALL } from '../compare/durability.ts'
import { EVERYDAY } from '../compare/everyday.ts'
import { writeTwiceMbPerSecond } from '../compare/machine.ts'
import type { Targets } from '../compare/pairs.ts'
import type { Row, Workload } from '../compare/run.ts'
import { more } from '../compare/values.ts'

const TARGETS: Record<string, Targets> = {
  java: { throughput: { ratio: 0.9 }, cpuPerGb: { ratio: 2.5 }, p99: { ratio: 0.5 } },
  'java-48': { throughput: { ratio: 0.9 }, cpuPerGb: { ratio: 2.5 }, p99: { ratio: 0.5 } },
  wide: { throughput: { ratio: 1.3 }, cpuPerGb: { ratio: 2 }, p99: { ratio: 1 } },
  large: { throughput: { ratio: 0.9 }, cpuPerGb: { ratio: 3 } },
  lz4: { throughput: { ratio: 1.2 }, cpuPerGb: { ratio: 2.2 } },
  zstd: { throughput: { ratio: 1.5 }, cpuPerGb: { ratio: 2.2 } },
  single: { requests: { ratio: 2.2 }, cpuPerRequest: { ratio: 4 } },
  light: {},
}

/** With these loads the disk may be the limit of a broker that syncs. */
const DISK_BOUND = ['java', 'java-48', 'wide', 'large']

function variantOf(name: string, workload: Workload): Workload {
  const variant = { ...workload, targets: TARGETS[name]! }
  if (!DISK_BOUND.includes(name)) return variant
  const ofDisk = more('throughput relative to a bare loop that writes twice', '×')
  return {
    ...variant,
    measures: { ...variant.measures, ofDisk },
    targets: name === 'wide' ? variant.targets : { ...variant.targets, ofDisk: { least: 0.8 } },
    async sample(run) {
      const disk = writeTwiceMbPerSecond(run.options.directory, run.size(3000, 100))
      const sample = await workload.sample(run)
      return { ...sample, values: { ...sample.values, disk, ofDisk: sample.values.throughput! / disk } }
    },
  }
}

export default {
  number: 23,
  name: 'everyday',
  title: 'Everyday traffic, acks=all',
  durability: ACKS_ALL,
  floor: 'a bare loop that writes every byte twice past the page cache, to a journal and to a segment',
  variants: Object.keys(EVERYDAY),
  byVariant: Object.fromEntries(Object.entries(EVERYDAY).map(([name, workload]) => [name, variantOf(name, workload)])),
  keepsServer: true,
  sample: EVERYDAY.java.sample,
} satisfies Row
