// Reads the balancer's report, and marks brokers as drained or leaving.
import { BROKER_STATE, brokerStates } from '../../config/balance-definitions.ts'
import {
  type BalanceReport,
  listPartitionReassignmentsApi,
} from '../../wire/generated/46-list-partition-reassignments.ts'
import { incrementalAlterConfigs } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'
import { BROKER, DELETE, SET } from './configs.ts'
import type { Balance } from './health/report.ts'

const TIMEOUT_MS = 30_000

/** Resolves to null for a single node, and for a controller of Apache Kafka or of an earlier release. */
export async function balanceOf(client: Pick<Client, 'request'>): Promise<Balance | null> {
  const { errorCode, errorMessage, balances } = await client.request(listPartitionReassignmentsApi, {
    timeoutMs: TIMEOUT_MS,
    topics: [],
    withBalance: true,
  })
  throwIfError(errorCode, errorMessage)
  return balanceIn(balances)
}

export function balanceIn([report]: readonly BalanceReport[] = []): Balance | null {
  if (report === undefined) return null
  const known = (figure: number) => (figure < 0 ? null : figure)
  const brokers = report.brokers.map(({ id, sizeBytes, inRate, outRate, diskPercent, ...others }) => {
    return {
      node: id,
      ...others,
      sizeBytes: known(sizeBytes),
      bytesInPerSecond: known(inRate),
      bytesOutPerSecond: known(outRate),
      diskPercent: known(diskPercent),
    }
  })
  return { ...report, brokers }
}

/** It replaces the broker's last state with all its details. */
export async function setBrokerState(
  client: Client,
  node: number,
  state: 'drained' | 'leaving' | null,
  details: Readonly<Record<string, number | null>> = {},
): Promise<void> {
  const configs = Array.from(brokerStates.keys(), (name) => {
    const value = name === BROKER_STATE ? state : (details[name]?.toString() ?? null)
    return { name, value, configOperation: value === null ? DELETE : SET }
  })
  const { responses } = await client.request(incrementalAlterConfigs, {
    resources: [{ resourceType: BROKER, resourceName: `${node}`, configs }],
    validateOnly: false,
  })
  throwIfError(responses[0]!.errorCode, responses[0]!.errorMessage)
}
