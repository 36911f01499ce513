// Measures one node with untuned clients.

import { bareLoops, LOOPS } from '../compare/disk.ts'
import { ACKS_ALL } from '../compare/durability.ts'
import { bytesInFlight, EVERYDAY } from '../compare/everyday.ts'
import type { Targets, Values } from '../compare/pairs.ts'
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
}

/** With these loads the disk may be the limit of a broker that syncs. */
const DISK_BOUND = ['java', 'java-48', 'wide', 'large', 'large-young']

function variantOf(name: string, workload: (typeof EVERYDAY)['java']): Workload {
  const variant = { ...workload, targets: TARGETS[name] ?? {} }
  if (!DISK_BOUND.includes(name)) return variant
  const ofDisk = more('throughput relative to the better bare loop that writes once', '×')
  const { load, shapes } = workload
  return {
    ...variant,
    measures: { ...variant.measures, ...LOOPS, ofDisk },
    targets: name === 'wide' ? variant.targets : { ...variant.targets, ofDisk: { least: 0.8 } },
    limits: (directory, isSmall) => bareLoops([directory], load.partitions, bytesInFlight(load, shapes[0]!), isSmall),
    async sample(run) {
      const sample = await workload.sample(run)
      const values: Values = { ...sample.values, ...run.options.limits }
      const once = Math.max(values.appended!, values.preallocated!)
      return { ...sample, values: { ...values, ofDisk: values.throughput! / once } }
    },
  }
}

export default {
  number: 23,
  name: 'everyday',
  title: 'Everyday traffic, acks=all',
  durability: ACKS_ALL,
  floor: 'a bare loop that writes and fsyncs every byte once past the page cache, with the same bytes in flight',
  variants: Object.keys(EVERYDAY),
  byVariant: Object.fromEntries(Object.entries(EVERYDAY).map(([name, workload]) => [name, variantOf(name, workload)])),
  keepsServer: true,
  sample: EVERYDAY.java.sample,
} satisfies Row
