// Resolves single values into consistent settings: aliases, units and fallbacks, roles and quorum, directories and
// retention.
//
// It is pure, except for the directories. It reports every problem, not only the first.

import type { Machine } from '../lib/machine.ts'
import { type AddressOverride, parseOverrides } from './connection-limits.ts'
import { DEFINITIONS, type Values } from './definitions.ts'
import { fitToMachine } from './fit.ts'
import { journalBytesFor, LIMITS } from './limits.ts'
import type { Endpoint, Listener, ProcessRole, SecurityProtocol } from './listeners.ts'
import { parseEndpoint } from './listeners.ts'
import { RACK_AWARE_SELECTOR } from './replica-selector.ts'
import type { Report } from './report.ts'
import { type ClusterSettings, resolveCluster, resolveQuorum, resolveRoles } from './resolve/cluster.ts'
import { resolveDirectories, resolveMetadataDirectory } from './resolve/directories.ts'
import { resolveInterBrokerName, resolveListeners } from './resolve/listeners.ts'
import { requireOrder } from './resolve/order.ts'

/** The settings whose resolved value has another type than the written one. */
export interface Resolved {
  readonly 'process.roles': readonly ProcessRole[]
  readonly listeners: readonly Listener[]
  readonly 'advertised.listeners': readonly Listener[]
  readonly 'listener.security.protocol.map': Readonly<Record<string, SecurityProtocol>>
  readonly 'inter.broker.listener.name': string
  /** The paths are absolute. */
  readonly 'log.dirs': readonly string[]
  /** The path is absolute. Null stands for the first of `log.dirs`. */
  readonly 'metadata.log.dir': string | null
  readonly 'log.roll.ms': number
  /** -1 means for ever. */
  readonly 'log.retention.ms': number
  readonly 'millrace.shards': number
  readonly 'millrace.journal.bytes.max': number
  readonly 'millrace.http.listener': Pick<Endpoint, 'host' | 'port'> | null
  readonly 'millrace.schema.registry.listener': Pick<Endpoint, 'host' | 'port'> | null
  readonly 'millrace.http.token': string | null
  readonly 'max.connections.per.ip.overrides': readonly AddressOverride[]
}

/** These values are derived from several settings. */
export interface Derived {
  /** This is null for a single node, which no other can join. */
  readonly cluster: ClusterSettings | null
}

export type ResolvedValues = Omit<Values, keyof Resolved> & Resolved & Derived

export function resolveSettings(
  values: Values,
  machine: Machine,
  canServeOthers: boolean,
  report: Report,
): ResolvedValues {
  const nodeId = resolveNodeId(values, report)
  const roles = resolveRoles(values, report)
  const quorum = resolveQuorum(values, report)
  const asVoter = quorum.voters.find(({ id }) => id === nodeId)
  const listeners = resolveListeners(values, roles, asVoter, machine, report)
  const journalBytes = resolveJournalBytes(values, report)
  const cluster = resolveCluster(values, { nodeId, roles, listeners, ...quorum }, machine, canServeOthers, report)
  requireOrder(values, report)
  return {
    ...values,
    cluster,
    'node.id': nodeId,
    'process.roles': roles,
    listeners: listeners.all,
    'advertised.listeners': listeners.advertised,
    'listener.security.protocol.map': listeners.protocols,
    'inter.broker.listener.name': resolveInterBrokerName(listeners, roles, cluster === null, report),
    'controller.listener.names': listeners.controllerNames,
    ...resolveReplicaCounts(values, cluster, report),
    'log.dirs': resolveDirectories(values, report),
    'metadata.log.dir': resolveMetadataDirectory(values, report),
    'log.roll.ms': resolveRollMs(values, report),
    'log.retention.ms': resolveRetentionMs(values, report),
    'millrace.journal.bytes': journalBytes,
    'millrace.journal.bytes.max': resolveJournalBytesMax(values, journalBytes, report),
    ...fitToMachine(values, journalBytes, machine, report),
    'millrace.http.listener': resolveHttp('millrace.http.listener', values, report),
    'millrace.schema.registry.listener': resolveHttp('millrace.schema.registry.listener', values, report),
    'millrace.http.token': resolveToken('millrace.http.token', values, report),
    'millrace.http.metrics.token': resolveToken('millrace.http.metrics.token', values, report),
    // Kafka trims the key too, and both must compute the same HMACs.
    'delegation.token.secret.key': values['delegation.token.secret.key']?.trim() || null,
    'max.connections.per.ip.overrides': resolveOverrides(values, report),
    'replica.selector.class': resolveSelector(values, report),
  }
}

function resolveNodeId(values: Values, report: Report): number {
  const alias = values['broker.id']
  if (!report.isGiven('broker.id')) return values['node.id']
  if (alias < 0) report.problem('broker.id', 'is negative: give the node an id, or remove the setting')
  if (report.isGiven('node.id') && alias !== values['node.id']) {
    report.problem('broker.id', `differs from node.id=${values['node.id']}: they are the same setting`)
  }
  return alias
}

export const REPLICA_COUNTS = [
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
  'transaction.state.log.min.isr',
  'share.coordinator.state.topic.replication.factor',
  'share.coordinator.state.topic.min.isr',
] as const

export type ReplicaCount = (typeof REPLICA_COUNTS)[number]

/** Kafka's defaults assume a cluster, so a single node defaults to 1. */
function resolveReplicaCounts(values: Values, cluster: ClusterSettings | null, report: Report) {
  const counts = REPLICA_COUNTS.map((key) => [key, cluster === null && !report.isGiven(key) ? 1 : values[key]])
  return Object.fromEntries(counts) as Record<ReplicaCount, number>
}

/**
 * Unless it is set, the journal grows to fit `message.max.bytes`, since settings written for Kafka name no journal. A
 * value that no journal fits stands for "no limit", and long batches then go straight to their segments.
 */
function resolveJournalBytes(values: Values, report: Report): number {
  const bytes = values['millrace.journal.bytes']
  if (report.isGiven('millrace.journal.bytes')) return bytes
  const fitting = journalBytesFor(values['message.max.bytes'])
  return fitting > DEFINITIONS.get('millrace.arena.bytes')!.max! ? bytes : Math.max(bytes, fitting)
}

function resolveJournalBytesMax(values: Values, journalBytes: number, report: Report): number {
  const key = 'millrace.journal.bytes.max'
  const bytes = values[key]
  if (bytes === null) return journalBytes * (report.isGiven('millrace.journal.bytes') ? 1 : LIMITS.journalTimesMax)
  if (bytes < journalBytes) report.problem(key, `is less than millrace.journal.bytes=${journalBytes}`)
  return bytes
}

function resolveSelector(values: Values, report: Report): string | null {
  const key = 'replica.selector.class'
  const name = values[key]
  if (name === null || name === '' || name === RACK_AWARE_SELECTOR) return name
  report.problem(key, `is none that millrace has: ${RACK_AWARE_SELECTOR}`)
  return null
}

function resolveHttp(
  key: 'millrace.http.listener' | 'millrace.schema.registry.listener',
  values: Values,
  report: Report,
): Resolved['millrace.http.listener'] {
  const text = values[key]
  if (text === null || text === '') return null
  const endpoint = parseEndpoint(`HTTP://${text}`)
  if (endpoint === undefined) {
    report.problem(key, 'is not host:port')
    return null
  }
  return { host: endpoint.host, port: endpoint.port }
}

/** The token is sent in an HTTP header. A short one could be guessed, since attempts are not throttled. */
function resolveToken(
  key: 'millrace.http.token' | 'millrace.http.metrics.token',
  values: Values,
  report: Report,
): string | null {
  const token = values[key]
  if (token === null || token === '') return null
  if (!/^[!-~]{16,1024}$/.test(token))
    report.problem(key, 'is not 16 to 1024 printable ASCII characters without a space')
  return token
}

function resolveOverrides(values: Values, report: Report): AddressOverride[] {
  const key = 'max.connections.per.ip.overrides'
  const overrides = parseOverrides(values[key])
  if (overrides === null) report.problem(key, 'is not a list of host:count')
  else if (/[[\]]/.test(values[key])) report.problem(key, 'has brackets: write an IPv6 address without them')
  else if (overrides.length === 0 && values['max.connections.per.ip'] === 0)
    report.problem('max.connections.per.ip', `keeps everybody out: name the hosts that may connect in ${key}`)
  return overrides ?? []
}

const MS_PER_MINUTE = 60_000
const MS_PER_HOUR = 3_600_000

function resolveRollMs(values: Values, report: Report): number {
  const rollMs = values['log.roll.ms']
  if (rollMs !== null && rollMs < 1) report.problem('log.roll.ms', 'is below 1, the least it may be')
  const jitterMs = values['log.roll.jitter.ms']
  if (jitterMs !== null && jitterMs < 0) report.problem('log.roll.jitter.ms', 'is below 0, the least it may be')
  return rollMs ?? values['log.roll.hours'] * MS_PER_HOUR
}

function resolveRetentionMs(values: Values, report: Report): number {
  const key =
    values['log.retention.ms'] !== null
      ? 'log.retention.ms'
      : values['log.retention.minutes'] !== null
        ? 'log.retention.minutes'
        : 'log.retention.hours'
  const unit = { 'log.retention.ms': 1, 'log.retention.minutes': MS_PER_MINUTE, 'log.retention.hours': MS_PER_HOUR }[
    key
  ]
  const written = values[key]!
  if (written === 0) report.problem(key, 'is neither negative (for ever) nor at least 1')
  return written < 0 ? -1 : written * unit
}
