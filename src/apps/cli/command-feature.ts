// Defines how a feature joins the command. features.ts lists those that do.

import type { Command } from 'commander'
import type { Cluster } from '../../client/admin/cluster.ts'
import type { Status } from '../../client/admin/health/report.ts'
import type { Client } from '../../client/client.ts'
import type { Router } from '../../client/routing/router.ts'
import type { Terminal } from './terminal.ts'

export interface CommandFeature {
  /** Adds subcommands to `millrace`. */
  addCommands?(program: Command, terminal: Terminal): void
  /** Adds subcommands to `millrace topic`. */
  addTopicCommands?(topic: Command, terminal: Terminal): void
  /** Adds subcommands to `millrace perf`. */
  addPerfCommands?(perf: Command, terminal: Terminal): void
  /** Each subcommand needs some, under its path below `millrace`. */
  readonly examples: Readonly<Record<string, readonly string[]>>
  /** Returns the lines of `millrace status` for the members that the feature has added to it. */
  statusLines?(status: Status): string[]
  /** Resolves to its part of `millrace topic describe`, for these topics or, with null, for all. */
  describeTopics?(cluster: Cluster, client: Client, topics: readonly string[] | null): Promise<TopicPart[]>
  /** Resolves to the reasons why adding partitions to the topic needs `--force`. Never rejects. */
  objectToNewPartitions?(client: Client, topic: string): Promise<string[]>
  /** Resolves to whether a group that has read its partitions to their ends is about to get more. */
  expectsPartitions?(router: Router, group: string, topics: readonly string[]): Promise<boolean>
  /** Resolves to what must be read before each partition of the topic, for its keys to be in order. */
  precedentsIn?(broker: Client, topic: string): Promise<(partition: number) => Precedent[]>
}

/** This partition has earlier records of another one's keys, before the offset `cut`. */
export interface Precedent {
  readonly parent: number
  /** It is negative while it is not known yet. */
  readonly cut: number
}

export interface TopicPart {
  readonly topic: string
  /** These are added to the topic's JSON. */
  readonly members: object
  readonly lines: readonly string[]
}
