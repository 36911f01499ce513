// Queries each broker about itself. DescribeLogDirs passes through all of its threads, so a response also proves that
// none of them hangs.

import { listOf } from '../../../base/config/config-value.ts'
import { OPEN_LISTENERS } from '../../../base/config/describe.ts'
import { formatAddress } from '../../../base/config/listeners.ts'
import type { DamageReport } from '../../../base/model/damage.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { LinkReport } from '../../../base/model/health/links.ts'
import type { VerdictReport } from '../../../base/model/health/verdicts.ts'
import {
  DESCRIBE_DAMAGE,
  DESCRIBE_LINKS,
  DESCRIBE_RELOCATIONS,
  DESCRIBE_VERDICTS,
} from '../../../base/model/private-calls.ts'
import { type BrokerTier, describeLogDirsApi } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import type { DescribeClusterResponse } from '../../../base/wire/generated/60-describe-cluster.ts'
import { type Client, throwIfError } from '../../client.ts'
import { type Unknown, unknownOf } from '../../routing/brokers.ts'
import type { Cluster } from '../cluster.ts'
import { configsOf } from '../configs.ts'
import { callBroker } from '../private-calls.ts'
import { isElrOn } from './elr-advice.ts'
import type { Broker } from './report.ts'

const ROLES = 'process.roles'
const AUTHORIZER = 'authorizer.class.name'

export interface SurveyedBroker extends Broker {
  readonly facts: BrokerFacts | Unknown
}

interface BrokerFacts {
  readonly isController: boolean
  readonly hasAuthorizer: boolean
  readonly metadataNotices?: readonly string[] | undefined
  /** The listeners beyond loopback on which a stranger may do everything. Apache Kafka reports none. */
  readonly openListeners: readonly string[]
  readonly fullDirectories: readonly string[]
  readonly failedDirectories: readonly string[]
  readonly queueNotices?: readonly string[]
  readonly hasMirrors?: boolean | undefined
  /** Apache Kafka reports none. */
  readonly damage?: DamageReport | undefined
  /** Apache Kafka reports none. */
  readonly links?: LinkReport | undefined
  readonly verdicts?: VerdictReport | undefined
  /** Each names partition directories that the broker has found, and does not serve. */
  readonly unservedFiles?: readonly string[] | undefined
  /** It is missing without tiered topics. */
  readonly tier?: BrokerTier | undefined
  readonly tierAdvice?: readonly string[] | undefined
  /** It is null if the broker's version does not report the feature. */
  readonly isElrOn: boolean | null
}

/** Fenced brokers are queried too: one may be running, and know why it is fenced. */
export function surveyBrokers(cluster: Cluster, { brokers }: DescribeClusterResponse): Promise<SurveyedBroker[]> {
  const surveyed = brokers
    .toSorted((a, b) => a.brokerId - b.brokerId)
    .map(async (broker) => {
      const { brokerId: node, rack, isFenced } = broker
      const facts = await cluster.call(node, (client) => factsOf(client, node), { address: broker }).catch(unknownOf)
      return { node, rack, isFenced, address: formatAddress(broker), facts }
    })
  return Promise.all(surveyed)
}

async function factsOf(broker: Client, node: number): Promise<BrokerFacts> {
  const [directories, results, elr, damage, links, relocations, verdicts] = await Promise.all([
    broker.request(describeLogDirsApi, { topics: [], onlyLoad: false }),
    configsOf(broker, [{ broker: `${node}` }], [ROLES, AUTHORIZER, OPEN_LISTENERS]),
    isElrOn(broker),
    callBroker(broker, DESCRIBE_DAMAGE, { isComplete: false }),
    callBroker(broker, DESCRIBE_LINKS, {}),
    callBroker(broker, DESCRIBE_RELOCATIONS, {}),
    callBroker(broker, DESCRIBE_VERDICTS, {}),
  ])
  throwIfError(directories.errorCode)
  // Another node that has taken over this one's address rejects the id.
  const { errorCode, errorMessage, configs } = results[0]!
  throwIfError(errorCode, errorMessage)
  const pathsOf = (found: typeof directories.results) => found.map(({ logDir }) => logDir)
  const itemsOf = (key: string) => listOf(configs.find(({ name }) => name === key)?.value ?? '')
  const fullPaths = pathsOf(directories.results.filter(({ usableBytes }) => usableBytes === 0))
  return {
    isController: itemsOf(ROLES).includes('controller'),
    hasAuthorizer: itemsOf(AUTHORIZER).length > 0,
    openListeners: itemsOf(OPEN_LISTENERS),
    fullDirectories: fullPaths.filter((path) => !verdicts?.vacatedDirectories.includes(path)),
    failedDirectories: pathsOf(directories.results.filter((each) => each.errorCode !== ErrorCode.None)),
    queueNotices: directories.queueNotices,
    isElrOn: elr,
    damage,
    links,
    verdicts,
    unservedFiles: relocations?.warnings,
    hasMirrors: directories.hasMirrors,
    metadataNotices: directories.metadataNotices,
    tier: directories.tiers?.[0],
    tierAdvice: directories.tierAdvice,
  }
}
