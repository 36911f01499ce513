// The public APIs of the client, each with the encoder of its request and the decoder of its response.
import {
  ProduceResponse,
  produceApi,
  readProduceResponse,
  writeProduceRequest,
} from '../base/wire/generated/00-produce.ts'
import { FetchResponse, fetchApi, readFetchResponse, writeFetchRequest } from '../base/wire/generated/01-fetch.ts'
import { listOffsetsApi } from '../base/wire/generated/02-list-offsets.ts'
import { metadataApi } from '../base/wire/generated/03-metadata.ts'
import { offsetCommitApi } from '../base/wire/generated/08-offset-commit.ts'
import { offsetFetchApi } from '../base/wire/generated/09-offset-fetch.ts'
import { findCoordinatorApi } from '../base/wire/generated/10-find-coordinator.ts'
import { joinGroupApi } from '../base/wire/generated/11-join-group.ts'
import { heartbeatApi } from '../base/wire/generated/12-heartbeat.ts'
import { leaveGroupApi } from '../base/wire/generated/13-leave-group.ts'
import { syncGroupApi } from '../base/wire/generated/14-sync-group.ts'
import { describeGroupsApi } from '../base/wire/generated/15-describe-groups.ts'
import { listGroupsApi } from '../base/wire/generated/16-list-groups.ts'
import { createTopicsApi } from '../base/wire/generated/19-create-topics.ts'
import { deleteTopicsApi } from '../base/wire/generated/20-delete-topics.ts'
import { deleteRecordsApi } from '../base/wire/generated/21-delete-records.ts'
import { initProducerIdApi } from '../base/wire/generated/22-init-producer-id.ts'
import { describeAclsApi } from '../base/wire/generated/29-describe-acls.ts'
import { createAclsApi } from '../base/wire/generated/30-create-acls.ts'
import { deleteAclsApi } from '../base/wire/generated/31-delete-acls.ts'
import { describeConfigsApi } from '../base/wire/generated/32-describe-configs.ts'
import { createPartitionsApi } from '../base/wire/generated/37-create-partitions.ts'
import { createDelegationTokenApi } from '../base/wire/generated/38-create-delegation-token.ts'
import { renewDelegationTokenApi } from '../base/wire/generated/39-renew-delegation-token.ts'
import { expireDelegationTokenApi } from '../base/wire/generated/40-expire-delegation-token.ts'
import { describeDelegationTokenApi } from '../base/wire/generated/41-describe-delegation-token.ts'
import { deleteGroupsApi } from '../base/wire/generated/42-delete-groups.ts'
import { incrementalAlterConfigsApi } from '../base/wire/generated/44-incremental-alter-configs.ts'
import { offsetDeleteApi } from '../base/wire/generated/47-offset-delete.ts'
import { describeClientQuotasApi } from '../base/wire/generated/48-describe-client-quotas.ts'
import { alterClientQuotasApi } from '../base/wire/generated/49-alter-client-quotas.ts'
import { describeUserScramCredentialsApi } from '../base/wire/generated/50-describe-user-scram-credentials.ts'
import { alterUserScramCredentialsApi } from '../base/wire/generated/51-alter-user-scram-credentials.ts'
import { describeQuorumApi } from '../base/wire/generated/55-describe-quorum.ts'
import { describeClusterApi } from '../base/wire/generated/60-describe-cluster.ts'
import type { Api } from '../base/wire/generated/apis.ts'
import type { Reader } from '../base/wire/reader.ts'
import type { Writer } from '../base/wire/writer.ts'

/**
 * An API as a client sees it. `Client.request` uses the highest version that broker and client share. Requests and
 * responses have the names and fields of Kafka's protocol.
 */
export interface ClientApi<Request, Response> extends Api {
  /** @internal */
  write(writer: Writer, version: number, request: Request): void
  /** @internal */
  read(reader: Reader, version: number): Response
}

/** The result of `fetch`. */
export interface FetchAnswer {
  /** The bytes of the whole response. */
  readonly bytes: Uint8Array
  /** The decoded response, which locates each partition's records in `bytes`. */
  readonly response: FetchResponse
}

type Versions = Partial<Pick<Api, 'minVersion' | 'maxVersion'>>

function clientApi<Request, Response>(
  api: ClientApi<Request, Response>,
  versions: Versions = {},
): ClientApi<Request, Response> {
  return { ...api, ...versions }
}

/** Later versions identify topics by id (KIP-516). */
const BY_NAME: Versions = { maxVersion: 12 }

/** Appends record batches to partitions. `produceRecords` builds such a request. */
export const produce = clientApi(
  {
    ...produceApi,
    write: writeProduceRequest,
    read: (reader, version) => readProduceResponse(reader, version, new ProduceResponse()),
  },
  BY_NAME,
)
/** Fetches record batches from an offset on: `fetchRecords` makes such a request. */
export const fetch = clientApi(
  {
    ...fetchApi,
    write: writeFetchRequest,
    read: (reader, version): FetchAnswer => ({
      bytes: reader.bytes,
      response: readFetchResponse(reader, version, new FetchResponse()),
    }),
  },
  BY_NAME,
)
/** Looks up the earliest or latest offset of partitions, or the offset for a timestamp. */
export const listOffsets = clientApi(listOffsetsApi)
/** Describes brokers and topics, with the leader, replicas and ISR of each partition. */
export const metadata = clientApi(metadataApi)
/** Creates topics. */
export const createTopics = clientApi(createTopicsApi)
/** Deletes topics and their records. */
export const deleteTopics = clientApi(deleteTopicsApi)
/** Allocates a producer id and epoch for an idempotent or transactional producer. */
export const initProducerId = clientApi(initProducerIdApi)
/** Deletes the records of partitions before an offset. */
export const deleteRecords = clientApi(deleteRecordsApi)
/** Describes the configs of topics and brokers, with the source of each value. */
export const describeConfigs = clientApi(describeConfigsApi)
/** Sets and deletes single configs. */
export const incrementalAlterConfigs = clientApi(incrementalAlterConfigsApi)
/** Adds partitions to topics. */
export const createPartitions = clientApi(createPartitionsApi)
/** Commits a group's offsets, by topic names. */
export const offsetCommit = clientApi(offsetCommitApi, {
  maxVersion: 9,
})
/** Fetches the committed offsets of groups, by topic names. */
export const offsetFetch = clientApi(offsetFetchApi, {
  minVersion: 8,
  maxVersion: 9,
})
/** Finds the coordinators of groups or transactional ids. */
export const findCoordinator = clientApi(findCoordinatorApi, {
  minVersion: 4,
})
/** Joins a group. The response comes when the members of the next generation are known. */
export const joinGroup = clientApi(joinGroupApi)
/** Gets a member's assignment. The group leader sends the assignments of all members. */
export const syncGroup = clientApi(syncGroupApi)
/** Keeps a member's session alive, and reports a rebalance. */
export const heartbeat = clientApi(heartbeatApi)
/** Removes members from a group. */
export const leaveGroup = clientApi(leaveGroupApi)
/** Describes groups, with their members and assignments. */
export const describeGroups = clientApi(describeGroupsApi)
/** Lists the groups that a broker coordinates, by state and type. */
export const listGroups = clientApi(listGroupsApi, { minVersion: 5 })
/** Deletes groups that have no members, and their offsets. */
export const deleteGroups = clientApi(deleteGroupsApi)
/** Deletes a group's committed offsets. */
export const offsetDelete = clientApi(offsetDeleteApi)
/** Describes the metadata quorum: its leader, and the log end offset of each voter and observer. */
export const describeQuorum = clientApi(describeQuorumApi)
/** Describes the cluster's id and brokers. */
export const describeCluster = clientApi(describeClusterApi)
/** Lists the ACLs that match a filter. */
export const describeAcls = clientApi(describeAclsApi)
/** Creates ACLs. */
export const createAcls = clientApi(createAclsApi)
/** Deletes the ACLs that match filters. */
export const deleteAcls = clientApi(deleteAclsApi)
/** Creates a delegation token, which logs in as its owner. */
export const createDelegationToken = clientApi(createDelegationTokenApi)
/** Postpones the expiry of a delegation token. */
export const renewDelegationToken = clientApi(renewDelegationTokenApi)
/** Sets the expiry of a delegation token, or removes the token. */
export const expireDelegationToken = clientApi(expireDelegationTokenApi)
/** Lists the delegation tokens that the caller may see. */
export const describeDelegationToken = clientApi(describeDelegationTokenApi)
/** Lists the quotas of users, client ids and addresses. */
export const describeClientQuotas = clientApi(describeClientQuotasApi)
/** Sets and removes quotas. */
export const alterClientQuotas = clientApi(alterClientQuotasApi)
/** Lists the users that have SCRAM credentials, with their mechanisms. */
export const describeUserScramCredentials = clientApi(describeUserScramCredentialsApi)
/** Sets and deletes SCRAM credentials. The caller salts the passwords. */
export const alterUserScramCredentials = clientApi(alterUserScramCredentialsApi)
