// Defines the controller's commands and their results. Plain data.

import type { Acl, AclFilter } from '../../base/model/acl.ts'
import type { Proof } from '../../base/model/caller.ts'
import type { NotedDeletion } from '../../base/model/controller-calls.ts'
import type { ErrorCode } from '../../base/model/error-codes.ts'
import type { QuotaEntity } from '../../base/model/quota.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { AlterClientQuotasRequest } from '../../base/wire/generated/49-alter-client-quotas.ts'
import type { AlterPartitionRequest, ResponseTopic } from '../../base/wire/generated/56-alter-partition.ts'
import type {
  BrokenLink,
  BrokerHeartbeatRequest,
  LeaseResponse,
} from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { ControllerRegistrationRequest } from '../../base/wire/generated/70-controller-registration.ts'
import type {
  AssignReplicasToDirsRequest,
  ResponseDirectory,
} from '../../base/wire/generated/73-assign-replicas-to-dirs.ts'
import type {
  BrokerEndpoint,
  BrokerFeature,
  DelegationTokenRecord,
  RemoveUserScramCredentialRecord,
  UserScramCredentialRecord,
} from '../../base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { Goal, MoveNote, NotedPartition } from '../metadata/move-notes.ts'
import type { ClusterTime } from './health/judge.ts'

/** A move of the balancer. A `leader` move sets the order of the replicas, and holds a preferred election. */
export interface PlannedMove {
  readonly kind: 'leader' | 'replica' | 'cancel'
  readonly topicId: Uuid
  readonly partition: number
  readonly partitionEpoch: number
  readonly replicas: readonly number[]
  /** The log directory of the added replica; null leaves the choice to the controller. */
  readonly directory: Uuid | null
  readonly goal: Goal
  /** Only a `replica` move has one. */
  readonly note: MoveNote | null
}

/** The balancer knows this of brokers, and the metadata does not. */
export interface BalanceHints {
  /** These get no leaderships back yet. */
  recovering: readonly number[]
  /** These get a new partition only if the others are too few. */
  full: readonly number[]
  /** These would fail as leaders. They count as full, and are elected only if no other replica can lead. */
  unfit: readonly number[]
  /** These are to give their lease back, because a leadership of theirs waits to be moved. */
  recalled: readonly number[]
  /** The balancer returns leaderships to the preferred replicas, so the periodic election need not risk a loss. */
  returnsLeaders: boolean
}

/** An error is a value: Kafka's error code and a message. In a result, null means success. */
export interface ApiError {
  readonly code: ErrorCode
  readonly message: string
}

export interface NewTopic {
  readonly name: string
  /** The sender draws the id, since the machine has no randomness. It is used only if the topic is created. */
  readonly topicId: Uuid
  /** -1 stands for the broker's default, or for as many as `assignments` has. */
  readonly partitionCount: number
  /** -1 stands for the broker's default, or for the length of the lists in `assignments`. */
  readonly replicationFactor: number
  readonly assignments: readonly { readonly partition: number; readonly replicas: readonly number[] }[]
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
}

export type CreatedTopic =
  | {
      readonly name: string
      readonly error: null
      readonly topicId: Uuid
      readonly partitionCount: number
      readonly replicationFactor: number
      /** The configs that are set on the topic itself. */
      readonly configs: ReadonlyMap<string, string>
    }
  | { readonly name: string; readonly error: ApiError }

/** Names a topic by name or by id. The other field is null. */
export interface TopicReference {
  readonly name: string | null
  readonly topicId: Uuid | null
}

export interface DeletedTopic extends TopicReference {
  readonly error: ApiError | null
}

export interface MorePartitions {
  readonly name: string
  /** The total number of partitions afterwards. */
  readonly count: number
  /** Replicas of each new partition, or null to have them placed. */
  readonly assignments: readonly (readonly number[])[] | null
}

/** `append` and `subtract` work on the items of a list. `delete` ignores `value`. */
export interface ConfigChange {
  readonly name: string
  readonly operation: 'set' | 'delete' | 'append' | 'subtract'
  readonly value: string
  /** A `set` with this replaces no other value. */
  readonly ifUnset?: boolean
}

export interface ConfigChanges {
  /** The name of the resource. */
  readonly name: string
  readonly changes: readonly ConfigChange[]
}

export interface Registration {
  readonly brokerId: number
  readonly incarnationId: Uuid
  readonly endPoints: readonly BrokerEndpoint[]
  readonly features: readonly BrokerFeature[]
  readonly rack: string | null
  readonly logDirs: readonly Uuid[]
  /** Only the brokers of a cluster send this field and those below. */
  readonly clusterId?: string
  readonly isMigratingZkBroker?: boolean
  /** The epoch of the broker's last registration, if its last stop lost nothing (KIP-966); null if it can't tell. */
  readonly previousBrokerEpoch?: number | null
  /** The same epoch if the broker may lack acknowledged records, but only in `unprovenTopics`. */
  readonly incompleteBrokerEpoch?: number
  readonly unprovenTopics?: readonly Uuid[]
  /** The incarnations since that epoch that have acknowledged nothing. */
  readonly idleRuns?: readonly Uuid[]
}

export type CredentialChange = UserScramCredentialRecord | RemoveUserScramCredentialRecord

type ResultOrError<Done> = (Done & { readonly error: null }) | { readonly error: ApiError }

export interface Commands {
  /** This is the first command of each controller epoch. */
  bootstrap: {
    command: {
      /** A new cluster begins with these records, or else with the few that it needs. */
      readonly records?: readonly AnyMetadataRecord[]
      /** See server/broker/directories/producer-id-mark.ts. */
      readonly producerIdMark?: number
      /** The other controllers are lost for good, and with them the end of the metadata log. */
      readonly isRescued?: boolean
    }
    result: null
  }
  'register-broker': { command: Registration; result: ResultOrError<{ readonly brokerEpoch: number }> }
  heartbeat: {
    command: BrokerHeartbeatRequest & { readonly controllerWallMs?: number }
    result: ResultOrError<{
      readonly isCaughtUp: boolean
      readonly isFenced: boolean
      readonly shouldShutDown: boolean
      readonly leaseResponses?: LeaseResponse[]
      readonly brokenLinks?: BrokenLink[]
      readonly waitingLeaders?: number[]
      readonly time?: ClusterTime
    }>
  }
  /** The broker's host has refused a connection, so the process is gone. Another incarnation may register at once. */
  'broker-died': {
    command: { readonly brokerId: number; readonly brokerEpoch: number }
    result: { readonly error: ApiError | null }
  }
  'unregister-controller': { command: { readonly controllerId: number }; result: { readonly error: ApiError | null } }
  'unregister-broker': { command: { readonly brokerId: number }; result: { readonly error: ApiError | null } }
  'register-controller': {
    command: ControllerRegistrationRequest
    result: { readonly error: ApiError | null }
  }
  'alter-partition': { command: AlterPartitionRequest; result: ResultOrError<{ readonly topics: ResponseTopic[] }> }
  /** A lone broker becomes the leader wherever it can. Each partition that it leads gets a new leader epoch. */
  'renew-leaderships': { command: { readonly brokerId: number }; result: null }
  /** Unfences a lone broker, so that clients are sent to it. */
  'unfence-broker': {
    command: { readonly brokerId: number; readonly brokerEpoch: number }
    result: { readonly error: ApiError | null }
  }
  /** Only these log directories of the broker still work, so new partitions go there. */
  'change-log-dirs': {
    command: {
      readonly brokerId: number
      readonly brokerEpoch: number
      readonly logDirs: readonly Uuid[]
      /** Without it, those that are cordoned stay so. */
      readonly cordonedLogDirs?: readonly Uuid[]
    }
    result: { readonly error: ApiError | null }
  }
  'create-topics': {
    command: { readonly topics: readonly NewTopic[]; readonly validateOnly: boolean }
    result: readonly CreatedTopic[]
  }
  'delete-topics': { command: { readonly topics: readonly TopicReference[] }; result: readonly DeletedTopic[] }
  'create-partitions': {
    command: {
      readonly topics: readonly MorePartitions[]
      readonly validateOnly: boolean
      /** Features hear of the additions only if this wall-clock time is given. */
      readonly wallMs?: number
    }
    result: readonly { readonly name: string; readonly error: ApiError | null }[]
  }
  'commit-barrier': {
    command: Record<string, never>
    result: { readonly error: ApiError } | { readonly error: null; readonly endOffset: number }
  }
  'alter-topic-configs': {
    command: {
      readonly topics: readonly ConfigChanges[]
      /** The changes replace all configs of each topic, as AlterConfigs does. */
      readonly isWhole: boolean
      readonly validateOnly: boolean
    }
    result: readonly { readonly name: string; readonly error: ApiError | null }[]
  }
  'alter-subscriptions': {
    command: {
      readonly subscriptions: readonly ConfigChanges[]
      readonly isWhole: boolean
      readonly validateOnly: boolean
    }
    result: readonly { readonly name: string; readonly error: ApiError | null }[]
  }
  'alter-group-configs': {
    command: {
      readonly groups: readonly ConfigChanges[]
      /** The controller's settings of groups, which have the defaults and the bounds. */
      readonly settings: Readonly<Record<string, string>>
      readonly isWhole: boolean
      readonly validateOnly: boolean
    }
    result: readonly { readonly name: string; readonly error: ApiError | null }[]
  }
  'alter-broker-configs': {
    command: {
      /** Each is named by a broker's id, or by the empty name for all brokers. */
      readonly brokers: readonly ConfigChanges[]
      /** The changes replace all stored configs of each resource, as AlterConfigs does. */
      readonly isWhole: boolean
      readonly validateOnly: boolean
    }
    result: readonly { readonly name: string; readonly error: ApiError | null }[]
  }
  'allocate-producer-ids': {
    command: { readonly brokerId: number; readonly brokerEpoch: number }
    result: ResultOrError<{ readonly first: number; readonly count: number }>
  }
  'elect-leaders': {
    command: {
      readonly election: 'preferred' | 'unclean'
      /** Null stands for all partitions. */
      readonly partitions: readonly { readonly topic: string; readonly partitions: readonly number[] }[] | null
    }
    result: readonly {
      readonly topic: string
      readonly partitions: readonly { readonly partition: number; readonly error: ApiError | null }[]
    }[]
  }
  'alter-reassignments': {
    command: {
      readonly topics: readonly {
        readonly name: string
        /** Null as `replicas` cancels the reassignment in progress. */
        readonly partitions: readonly { readonly partition: number; readonly replicas: readonly number[] | null }[]
      }[]
      readonly allowReplicationFactorChange: boolean
    }
    result: readonly {
      readonly name: string
      readonly partitions: readonly { readonly partition: number; readonly error: ApiError | null }[]
    }[]
  }
  /** The result says for each move whether it has begun. */
  'apply-moves': {
    command: {
      readonly moves: readonly PlannedMove[]
      readonly endedNotes: readonly NotedPartition[]
      readonly hints: BalanceHints
    }
    result: readonly boolean[]
  }
  /** NO_BROKER removes the mark. */
  'mark-slow': { command: { readonly brokerId: number }; result: null }
  'assign-directories': {
    command: AssignReplicasToDirsRequest
    result: ResultOrError<{ readonly directories: ResponseDirectory[] }>
  }
  'update-features': {
    command: {
      readonly updates: readonly FeatureUpdate[]
      readonly validateOnly: boolean
      /** These controllers must support the new levels too. */
      readonly voterIds: readonly number[]
      /** These fetch the metadata without a vote. If they are not given, every registered controller may be running. */
      readonly observerIds?: readonly number[]
    }
    result: { readonly error: ApiError | null }
  }
  'create-acls': {
    /** The sender draws the ids. Each is used only if its ACL is new. */
    command: { readonly acls: readonly (Acl & { readonly id: Uuid })[] }
    result: readonly (ApiError | null)[]
  }
  'delete-acls': {
    command: { readonly filters: readonly AclFilter[] }
    result: readonly { readonly error: ApiError | null; readonly acls: readonly Acl[] }[]
  }
  'alter-scram-credentials': {
    command: { readonly changes: readonly CredentialChange[] }
    result: readonly {
      readonly user: string
      readonly error: ApiError | null
      readonly endedTokens: readonly DelegationTokenRecord[]
    }[]
  }
  /** A cluster that has a key keeps it. */
  'ensure-decoy-key': { command: { readonly key: string }; result: null }
  'note-loss': {
    command: { readonly topic: string; readonly partition: number; readonly wallMs: number }
    result: null
  }
  'note-deletion': { command: NotedDeletion; result: null }
  'alter-client-quotas': {
    command: AlterClientQuotasRequest
    result: readonly { readonly entity: QuotaEntity; readonly error: ApiError | null }[]
  }
  'create-token': {
    command: { readonly token: DelegationTokenRecord; readonly proof?: Proof | undefined }
    result: ErrorCode
  }
  'change-token-expiry': {
    command: {
      /** It is null if no token has the request's HMAC. */
      readonly tokenId: string | null
      readonly principal: string
      readonly proof?: Proof | undefined
      /** An administrator may shorten the life of any token. */
      readonly isAdmin?: boolean
      /** The token expires this long after `wallMs`. A negative period removes it. */
      readonly periodMs: number
      readonly wallMs: number
    }
    result: { readonly errorCode: ErrorCode; readonly expiryTimestampMs: number }
  }
  'remove-expired-tokens': { command: { readonly wallMs: number }; result: readonly DelegationTokenRecord[] }
  /** A feature submits its own commands in this form: see decide.ts. */
  decide: { command: (state: never) => unknown; result: unknown }
}

export interface FeatureUpdate {
  readonly name: string
  readonly level: number
  /** A downgrade must be requested as such. An unsafe one may lose metadata. */
  readonly direction: 'upgrade' | 'safe-downgrade' | 'unsafe-downgrade' | 'unknown'
}

export type CommandType = keyof Commands
export type CommandOf<Type extends CommandType> = Commands[Type]['command']
export type ResultOf<Type extends CommandType> = Commands[Type]['result']
