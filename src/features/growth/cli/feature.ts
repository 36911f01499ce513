// Joins growth to the command.
import type { CommandFeature } from '../../../apps/cli/command-feature.ts'
import { usingCluster } from '../../../apps/cli/remote.ts'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { describeGrowths, growthInWords } from '../admin/describe.ts'
import { sampleKeys } from '../admin/key-sample.ts'
import { addGrowCommand } from './grow.ts'
import { expectsChildren } from './held-partitions.ts'

export const growthInCommand: CommandFeature = {
  addTopicCommands: addGrowCommand,
  async describeTopics(cluster, client, topics) {
    const growths = await describeGrowths(cluster, client, topics)
    return growths.map((growth) => ({ topic: growth.topic, members: { growth }, lines: growthInWords(growth) }))
  },
  async warnOfNewPartitions(client, topic) {
    const sampling = usingCluster(client, VIEW_TIMEOUT_MS, (cluster) => sampleKeys(cluster, topic, null))
    // A user may alter a topic without the right to read it.
    const hasKeys = await sampling.then(
      ({ keyCount }) => keyCount > 0,
      () => false,
    )
    return hasKeys
      ? [`${topic} has keys, which added partitions take out of order. \`millrace topic grow\` keeps their order`]
      : []
  },
  expectsPartitions: expectsChildren,
  examples: {
    'topic grow': [
      'millrace topic grow orders --times 3 --dry-run',
      'millrace topic grow orders --times 2 --hash murmur2',
    ],
  },
}
