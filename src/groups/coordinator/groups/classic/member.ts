// A member of a classic group, with its requests that wait for a response.

import type { JoinGroupRequestProtocol, JoinGroupResponse } from '../../../../base/wire/generated/11-join-group.ts'
import type { SyncGroupResponse } from '../../../../base/wire/generated/14-sync-group.ts'
import type { Token } from '../../contract.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import type { Timer } from '../../turn.ts'

export const NO_ASSIGNMENT = new Uint8Array(0)

/** The memory overhead of a member, without its strings and bytes. */
const MEMBER_BYTES = 1024

/** The part of a waiting request that its response needs. The request's body is not kept. */
export interface WaitingRequest<Response> {
  readonly token: Token<Response>
  readonly apiVersion: number
}

export interface MemberOptions {
  readonly id: string
  readonly instanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
  readonly sessionTimeoutMs: number
  readonly protocols: readonly JoinGroupRequestProtocol[]
}

export class GroupMember {
  readonly id: string
  /** The `group.instance.id` of a static member (KIP-345), which outlives its member id. Null for a dynamic member. */
  readonly instanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  rebalanceTimeoutMs: number
  sessionTimeoutMs: number
  /** The protocols in the member's order of preference, without duplicates. */
  protocols: readonly JoinGroupRequestProtocol[]
  assignment: Uint8Array = NO_ASSIGNMENT
  /** A member that comes from a consumer group knows this epoch as its generation, until the next generation starts. */
  epoch: number | null = null
  /** The member has not had a response to its first JoinGroup, so it cannot send heartbeats yet. */
  isNew = false
  join: WaitingRequest<JoinGroupResponse> | null = null
  sync: WaitingRequest<SyncGroupResponse> | null = null
  readonly session: Timer

  constructor(options: MemberOptions, session: Timer) {
    this.id = options.id
    this.instanceId = options.instanceId
    this.clientId = options.clientId
    this.clientHost = options.clientHost
    this.rebalanceTimeoutMs = options.rebalanceTimeoutMs
    this.sessionTimeoutMs = options.sessionTimeoutMs
    this.protocols = options.protocols
    this.session = session
  }

  get heldBytes(): number {
    return memberBytes(this) + this.assignment.length
  }

  /** Whether a waiting JoinGroup or SyncGroup keeps the session alive. */
  get isWaiting(): boolean {
    return !this.isNew && (this.join !== null || this.sync !== null)
  }

  metadataFor(protocolName: string | null): Uint8Array {
    return this.protocols.find(({ name }) => name === protocolName)?.metadata ?? NO_ASSIGNMENT
  }

  supportsSame(protocols: readonly JoinGroupRequestProtocol[]): boolean {
    return (
      protocols.length === this.protocols.length &&
      protocols.every(({ name, metadata }, i) => {
        const current = this.protocols[i]!
        return current.name === name && sameBytes(current.metadata, metadata)
      })
    )
  }
}

/** Returns the memory that a member takes without its assignment. */
export function memberBytes({ id, instanceId, clientId, clientHost, protocols }: MemberOptions): number {
  const texts = textBytes(id) + textBytes(instanceId) + textBytes(clientId) + textBytes(clientHost)
  return MEMBER_BYTES + texts + protocolsBytes(protocols)
}

export function protocolsBytes(protocols: readonly JoinGroupRequestProtocol[]): number {
  let bytes = 0
  for (const { name, metadata } of protocols) bytes += VALUE_BYTES + textBytes(name) + metadata.length
  return bytes
}

function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return false
  return true
}
