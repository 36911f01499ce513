// Joins growth to the command.
import type { CommandFeature } from '../../../apps/cli/command-feature.ts'
import { usingCluster } from '../../../apps/cli/remote.ts'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { Failures } from '../../../client/routing/retries.ts'
import { describeGrowths, growthInWords } from '../admin/describe.ts'
import { hasKeys } from '../admin/key-search.ts'
import { grownTopicsAt } from '../admin/state.ts'
import { cutsBefore } from '../model/growth.ts'
import { addGrowCommand } from './grow.ts'
import { expectsChildren } from './held-partitions.ts'

/** A topic that was created a moment ago has its leaders within this time. */
const LEADERS_MS = 3000

export const growthInCommand: CommandFeature = {
  addTopicCommands: addGrowCommand,
  async describeTopics(cluster, client, topics) {
    const growths = await describeGrowths(cluster, client, topics)
    return growths.map((growth) => ({ topic: growth.topic, members: { growth }, lines: growthInWords(growth) }))
  },
  async objectToNewPartitions(client, topic) {
    const sample = () => usingCluster(client, VIEW_TIMEOUT_MS, (cluster) => hasKeys(cluster, client, topic))
    const sampling = new Failures(topic, () => undefined, LEADERS_MS).retry(new AbortController().signal, sample)
    const harm = 'keys, which added partitions take out of order'
    const remedy = '`millrace topic grow` keeps their order, and --force gives it up'
    return sampling.then(
      (isKeyed) => (isKeyed ? [`${topic} has ${harm}: ${remedy}`] : []),
      ({ message }) => [`${topic} cannot be read (${message}), and may have ${harm}: ${remedy}`],
    )
  },
  expectsPartitions: expectsChildren,
  async precedentsIn(broker, topic) {
    const [grown] = await grownTopicsAt(broker, [topic])
    return (partition) => (grown === undefined ? [] : cutsBefore(grown.growth, partition))
  },
  examples: {
    'topic grow': [
      'millrace topic grow orders --times 3 --dry-run',
      'millrace topic grow orders --times 2 --hash murmur2',
    ],
  },
}
