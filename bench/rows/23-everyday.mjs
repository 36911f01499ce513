// What does a user get who sets nothing, on the broker or on the client? One node.
import { EVERYDAY, sampleEveryday } from '../compare/everyday.mjs'
import { writtenTwiceMbASecond } from '../compare/machine.mjs'

const TARGETS = {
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

function variantOf(name) {
  const variant = { ...EVERYDAY[name], targets: TARGETS[name] }
  if (!DISK_BOUND.includes(name)) return variant
  const ofDisk = { title: 'throughput beside a bare loop that writes twice', unit: '×', better: 'more' }
  return {
    ...variant,
    measures: { ...variant.measures, ofDisk },
    targets: name === 'wide' ? variant.targets : { ...variant.targets, ofDisk: { least: 0.8 } },
    async sample(run) {
      const disk = writtenTwiceMbASecond(run.machineDirectory, run.size(3000, 100))
      const sample = await sampleEveryday(run)
      return { ...sample, values: { ...sample.values, disk, ofDisk: sample.values.throughput / disk } }
    },
  }
}

export default {
  number: 23,
  name: 'everyday',
  title: 'Everyday traffic, acks=all',
  durability: {
    durable: 'millrace answers when the batch is synced, Kafka when it is in the page cache',
    os: 'both answer when the batch is in the page cache',
  },
  floor: 'a bare loop that writes every byte twice past the page cache, to a journal and to a segment',
  target: 'for each load its own; where the disk is the limit, 0.8 of the bare loop stands for the throughput',
  variants: Object.keys(EVERYDAY),
  byVariant: Object.fromEntries(Object.keys(EVERYDAY).map((name) => [name, variantOf(name)])),
  keepsServer: true,
  sample: sampleEveryday,
}
