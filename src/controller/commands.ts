// What the controller can be asked, and what it answers. Plain data; pure.
import type { ErrorCode } from '../model/error-codes.ts'
import type { Uuid } from '../model/uuid.ts'
import type { AlterPartitionRequest, AnsweredTopic } from '../wire/generated/56-alter-partition.ts'
import type { BrokerHeartbeatRequest } from '../wire/generated/63-broker-heartbeat.ts'
import type { ControllerRegistrationRequest } from '../wire/generated/70-controller-registration.ts'
import type { AnsweredDirectory, AssignReplicasToDirsRequest } from '../wire/generated/73-assign-replicas-to-dirs.ts'
import type { BrokerEndpoint, BrokerFeature } from '../wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../wire/metadata-record.ts'

/** A refusal is an answer: Kafka's code and the sentence for it. `null` means it was done. */
export interface ApiError {
  readonly error: ErrorCode
  readonly message: string
}

export interface NewTopic {
  readonly name: string
  /** Drawn by whoever sends the command: the machine has no randomness. Used only if the topic is created. */
  readonly topicId: Uuid
  /** -1: the server's default, or as many as `assignments` has. */
  readonly partitionCount: number
  /** -1: the server's default, or as in `assignments`. */
  readonly replicationFactor: number
  readonly assignments: readonly { readonly partition: number; readonly replicas: readonly number[] }[]
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
}

export type CreatedTopic =
  | {
      readonly name: string
      readonly refusal: null
      readonly topicId: Uuid
      readonly partitionCount: number
      readonly replicationFactor: number
      /** The topic's own configs as they are set now. */
      readonly configs: ReadonlyMap<string, string>
    }
  | { readonly name: string; readonly refusal: ApiError }

/** By name or by id, the other is null. */
export interface TopicReference {
  readonly name: string | null
  readonly topicId: Uuid | null
}

export interface DeletedTopic extends TopicReference {
  readonly refusal: ApiError | null
}

export interface MorePartitions {
  readonly name: string
  /** How many there are to be. */
  readonly count: number
  /** Replicas of each new partition, or null to have them placed. */
  readonly assignments: readonly (readonly number[])[] | null
}

/** A list's items are appended and subtracted; `value` means nothing to a deletion. */
export interface ConfigChange {
  readonly name: string
  readonly operation: 'set' | 'delete' | 'append' | 'subtract'
  readonly value: string
}

export interface ConfigChanges {
  /** Of what is configured. */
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
  /** The rest comes from brokers of a cluster only. */
  readonly clusterId?: string
  readonly isMigratingZkBroker?: boolean
  /** The epoch of its last registration, if its last stop lost nothing. Null: it can't tell. */
  readonly previousBrokerEpoch?: number | null
  /** The same if it lost something, but only of `unprovenTopics`: there it may lack records that it acknowledged. */
  readonly incompleteBrokerEpoch?: number
  readonly unprovenTopics?: readonly Uuid[]
  /** Incarnations since then that have acknowledged nothing. */
  readonly idleRuns?: readonly Uuid[]
}

type Refusable<Done> = (Done & { readonly refusal: null }) | { readonly refusal: ApiError }

export interface Commands {
  /** The first in each term. */
  bootstrap: {
    command: {
      /** A new cluster gets these, or as little as it needs. */
      readonly records?: readonly AnyMetadataRecord[]
      /** See broker/directories/producer-id-mark.ts. */
      readonly producerIdMark?: number
      /** The other controllers are lost for good, and with them the end of the metadata log. */
      readonly isRescued?: boolean
    }
    answer: null
  }
  'register-broker': { command: Registration; answer: Refusable<{ readonly brokerEpoch: number }> }
  heartbeat: {
    command: BrokerHeartbeatRequest
    answer: Refusable<{ readonly isCaughtUp: boolean; readonly isFenced: boolean; readonly shouldShutDown: boolean }>
  }
  /** Its machine says that no process listens any more. Another incarnation may register at once. */
  'broker-died': {
    command: { readonly brokerId: number; readonly brokerEpoch: number }
    answer: { readonly refusal: ApiError | null }
  }
  'unregister-broker': { command: { readonly brokerId: number }; answer: { readonly refusal: ApiError | null } }
  'register-controller': {
    command: ControllerRegistrationRequest
    answer: { readonly refusal: ApiError | null }
  }
  'alter-partition': { command: AlterPartitionRequest; answer: Refusable<{ readonly topics: AnsweredTopic[] }> }
  /** A lone broker leads from now on what it can. Each partition that it leads gets a new leader epoch. */
  'renew-leaderships': { command: { readonly brokerId: number }; answer: null }
  /** Clients are sent to a lone broker from now on. */
  'unfence-broker': {
    command: { readonly brokerId: number; readonly brokerEpoch: number }
    answer: { readonly refusal: ApiError | null }
  }
  /** Of the broker's log directories only these are left: new partitions go there. */
  'change-log-dirs': {
    command: { readonly brokerId: number; readonly brokerEpoch: number; readonly logDirs: readonly Uuid[] }
    answer: { readonly refusal: ApiError | null }
  }
  'create-topics': {
    command: { readonly topics: readonly NewTopic[]; readonly validateOnly: boolean }
    answer: readonly CreatedTopic[]
  }
  'delete-topics': { command: { readonly topics: readonly TopicReference[] }; answer: readonly DeletedTopic[] }
  'create-partitions': {
    command: { readonly topics: readonly MorePartitions[]; readonly validateOnly: boolean }
    answer: readonly { readonly name: string; readonly refusal: ApiError | null }[]
  }
  'alter-topic-configs': {
    command: {
      readonly topics: readonly ConfigChanges[]
      /** The topics are to have what is named and nothing else. */
      readonly isWhole: boolean
      readonly validateOnly: boolean
    }
    answer: readonly { readonly name: string; readonly refusal: ApiError | null }[]
  }
  'alter-broker-configs': {
    command: {
      /** By a broker's id, or by the empty name for all brokers. */
      readonly brokers: readonly ConfigChanges[]
      /** The metadata is to have what is named and nothing else. */
      readonly isWhole: boolean
      readonly validateOnly: boolean
    }
    answer: readonly { readonly name: string; readonly refusal: ApiError | null }[]
  }
  'allocate-producer-ids': {
    command: { readonly brokerId: number; readonly brokerEpoch: number }
    answer: Refusable<{ readonly first: number; readonly count: number }>
  }
  'elect-leaders': {
    command: {
      readonly election: 'preferred' | 'unclean'
      /** Null: all there are. */
      readonly partitions: readonly { readonly topic: string; readonly partitions: readonly number[] }[] | null
    }
    answer: readonly {
      readonly topic: string
      readonly partitions: readonly { readonly partition: number; readonly refusal: ApiError | null }[]
    }[]
  }
  'alter-reassignments': {
    command: {
      readonly topics: readonly {
        readonly name: string
        /** No replicas: what is under way is called off. */
        readonly partitions: readonly { readonly partition: number; readonly replicas: readonly number[] | null }[]
      }[]
      readonly allowReplicationFactorChange: boolean
    }
    answer: readonly {
      readonly name: string
      readonly partitions: readonly { readonly partition: number; readonly refusal: ApiError | null }[]
    }[]
  }
  'assign-directories': {
    command: AssignReplicasToDirsRequest
    answer: Refusable<{ readonly directories: AnsweredDirectory[] }>
  }
  'update-features': {
    command: {
      readonly updates: readonly FeatureUpdate[]
      readonly validateOnly: boolean
      /** The controllers that must support the new levels, too. */
      readonly voterIds: readonly number[]
    }
    answer: { readonly refusal: ApiError | null }
  }
}

export interface FeatureUpdate {
  readonly name: string
  readonly level: number
  /** A downgrade must be asked for as such. An unsafe one may lose metadata. */
  readonly direction: 'upgrade' | 'safe-downgrade' | 'unsafe-downgrade' | 'unknown'
}

export type CommandType = keyof Commands
export type CommandOf<Type extends CommandType> = Commands[Type]['command']
export type ResultOf<Type extends CommandType> = Commands[Type]['answer']
