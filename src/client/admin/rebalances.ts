// A rebalance as the command and the console show it.
import type { Rebalance, RebalanceMember } from '../../base/wire/generated/69-consumer-group-describe.ts'

interface NamedMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly clientId: string
  readonly host: string
}

export interface PastRebalance {
  readonly startedAt: string
  /** The generation or the group epoch in which it ended. It is null while it is in progress. */
  readonly epoch: number | null
  readonly cause: string
  readonly reason: string
  readonly member: NamedMember | null
  /** The causes that came while it was in progress. */
  readonly laterCauses: number
  readonly durationMs: number
  /** These are null where the coordinator cannot know them. */
  readonly movedPartitions: number | null
  readonly longestUnownedMs: number | null
  readonly slowestMember: NamedMember | null
}

export function pastRebalance({
  startTimestamp,
  cause,
  reason,
  laterCauses,
  durationMs,
  ...rest
}: Rebalance): PastRebalance {
  const known = (value: number) => (value < 0 ? null : value)
  return {
    startedAt: new Date(startTimestamp).toISOString(),
    epoch: known(rest.epoch),
    cause,
    reason,
    member: named(rest.member),
    laterCauses,
    durationMs,
    movedPartitions: known(rest.movedPartitions),
    longestUnownedMs: known(rest.longestUnownedMs),
    slowestMember: named(rest.slowestMember),
  }
}

/** Members on one host often have the same client id. A member id ends in random characters, which tell them apart. */
export function memberName({ memberId, instanceId, clientId, host }: NamedMember): string {
  return instanceId === null ? `${clientId} at ${host} (…${memberId.slice(-6)})` : `${instanceId} at ${host}`
}

function named(member: RebalanceMember | null): NamedMember | null {
  if (member === null) return null
  const { memberId, instanceId, clientId, clientHost } = member
  return { memberId, instanceId, clientId, host: clientHost.replace(/^\//, '') }
}
