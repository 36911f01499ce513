// Decides whether a caller may perform an operation on a resource. Pure.
//
// Each thread has its own authorizer. Produce and Fetch call it once for each topic, so it must not allocate.
import type { Caller } from '../model/caller.ts'

/** Kafka's numbers for ACL operations. */
export const Operation = {
  Read: 3,
  Write: 4,
  Create: 5,
  Delete: 6,
  Alter: 7,
  Describe: 8,
  ClusterAction: 9,
  DescribeConfigs: 10,
  AlterConfigs: 11,
  IdempotentWrite: 12,
} as const
export type Operation = (typeof Operation)[keyof typeof Operation]

/** Kafka's numbers for ACL resource types. */
export const ResourceType = { Topic: 2, Group: 3, Cluster: 4, TransactionalId: 5 } as const
export type ResourceType = (typeof ResourceType)[keyof typeof ResourceType]

/** The name of the only resource of type Cluster. */
export const CLUSTER_NAME = 'kafka-cluster'

export interface Authorizer {
  /** The resource need not exist. */
  allows(caller: Caller, operation: Operation, type: ResourceType, name: string): boolean
  /** Whether there may be any resource of this type for which `allows` is true. */
  allowsSome(caller: Caller, operation: Operation, type: ResourceType): boolean
}

export const allowAll: Authorizer = {
  allows: () => true,
  allowsSome: () => true,
}
