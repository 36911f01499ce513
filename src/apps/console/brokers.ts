// The console's broker endpoints: the disks and the configs of one broker, which is asked itself.

import { formatAddress } from '../../base/config/listeners.ts'
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { DESCRIBE_SHARDS } from '../../base/model/private-calls.ts'
import { describeLogDirsApi } from '../../base/wire/generated/35-describe-log-dirs.ts'
import { configsOf } from '../../client/admin/configs.ts'
import { requireClusterRights } from '../../client/admin/health/rights.ts'
import { callBroker } from '../../client/admin/private-calls.ts'
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import { describeBrokers, unknownOf } from '../../client/routing/brokers.ts'
import type { Link } from './broker-link.ts'
import { BadRequest, type Query } from './query.ts'
import type { BrokerResponse, ConfigRow, DiskRow, ShardsResponse } from './responses.ts'
import { configRowsOf } from './topics.ts'

export async function brokerOf({ client, cluster }: Link, query: Query): Promise<BrokerResponse> {
  await requireClusterRights(client, [Operation.Describe])
  const address = await registrationOf(client, query)
  const { brokerId: node, rack, isFenced } = address
  const disks = await cluster.call(node, disksOf, { address }).catch(unknownOf)
  const broker = { node, address: formatAddress(address), rack, isFenced }
  if (Array.isArray(disks)) return { ...broker, disks, problems: [] }
  return { ...broker, disks: null, problems: [`the disks of broker ${node} are unknown: ${disks.unknown}`] }
}

export async function brokerShardsOf({ client, cluster }: Link, query: Query): Promise<ShardsResponse> {
  await requireClusterRights(client, [Operation.Describe])
  const address = await registrationOf(client, query)
  const request = (broker: Client) => callBroker(broker, DESCRIBE_SHARDS, {})
  const report = await cluster.call(address.brokerId, request, { address }).catch(unknownOf)
  if (report && 'threads' in report) return { report, problem: null }
  const why = report?.unknown ?? 'it reports none'
  return { report: null, problem: `the shards of broker ${address.brokerId} are unknown: ${why}` }
}

export async function brokerConfigsOf({ client, cluster }: Link, query: Query): Promise<ConfigRow[]> {
  await requireClusterRights(client, [Operation.DescribeConfigs])
  const address = await registrationOf(client, query)
  const resources = [{ broker: `${address.brokerId}` }]
  const [result] = await cluster.call(address.brokerId, (broker) => configsOf(broker, resources, null), { address })
  throwIfError(result!.errorCode, result!.errorMessage)
  return configRowsOf(result!)
}

async function registrationOf(client: Client, query: Query) {
  const node = query.count('node')
  if (node === null) throw new BadRequest('node is missing')
  const broker = (await describeBrokers(client)).brokers.find(({ brokerId }) => brokerId === node)
  if (broker === undefined) throw new RefusedError(ErrorCode.BrokerIdNotRegistered, `there is no broker ${node}`)
  return broker
}

async function disksOf(broker: Client): Promise<DiskRow[]> {
  const { errorCode, results } = await broker.request(describeLogDirsApi, { topics: null, onlyLoad: false })
  throwIfError(errorCode)
  return results.map(({ errorCode, logDir: path, topics, totalBytes, usableBytes }) => {
    const hasFailed = errorCode !== ErrorCode.None
    const known = (value: number) => (hasFailed || value < 0 ? null : value)
    const sizes = topics.flatMap(({ partitions }) => partitions.map(({ partitionSize }) => partitionSize))
    return {
      path,
      hasFailed,
      totalBytes: known(totalBytes),
      usableBytes: known(usableBytes),
      replicas: known(sizes.length),
      bytes: known(sizes.reduce((sum, bytes) => sum + bytes, 0)),
    }
  })
}
