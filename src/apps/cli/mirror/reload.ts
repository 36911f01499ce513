// `millrace mirror reload`: has every broker read a source's address and credentials from its own settings again.

import type { Cluster } from '../../../client/admin/cluster.ts'
import { queryMirrors } from '../../../client/admin/mirrors.ts'
import { type Client, isRequestFailure } from '../../../client/client.ts'
import { describeBrokers } from '../../../client/routing/brokers.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { servesQuery } from './operation.ts'

const OUTCOMES = {
  changed: 'uses the new settings of',
  unchanged: 'has found no change in the settings of',
  removed: 'no longer knows',
} as const

/** A broker whose new settings do not work keeps the old ones, and the others go on without it. */
export async function reloadSource(client: Client, cluster: Cluster, source: string): Promise<Result> {
  const brokers: { node: number; outcome: keyof typeof OUTCOMES }[] = []
  const errors: string[] = []
  for (const node of cluster.brokerIds.toSorted((a, b) => a - b)) {
    try {
      const facts = await cluster.call(node, (broker) => queryMirrors(broker, 'broker'))
      if (servesQuery(facts, 'reload'))
        brokers.push({
          node,
          outcome: await cluster.call(node, (broker) => queryMirrors(broker, 'reload', { source })),
        })
      else errors.push(`broker ${node} runs an earlier release, which reads its settings only when it starts`)
    } catch (error) {
      if (!isRequestFailure(error)) throw error
      errors.push(shownText(`broker ${node} has not taken new settings: ${error.message}`))
    }
  }

  const fenced = (await describeBrokers(client)).brokers.filter(({ isFenced }) => isFenced)
  return {
    json: { source, brokers },
    text: brokers.map(({ node, outcome }) => `broker ${node} ${OUTCOMES[outcome]} ${source}`).join('\n'),
    warnings: fenced.map(({ brokerId }) => `broker ${brokerId} is fenced: it needs a start, or this command again`),
    errors,
  }
}
