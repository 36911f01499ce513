// Groups that commit increasing offsets. After each crash of the broker these invariants must hold:
//
//   kept      No committed offset is below the last one that was acknowledged.
//   sent      Every committed offset was sent, with the same metadata.
//   member    A member that has joined is still in its group.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { throwIfError } from '../../../src/client/client.ts'
import { type Client, ConnectionEnded } from '../../kit/client.ts'
import * as groups from '../../kit/group-client.ts'
import { createTopic } from '../lib/records.ts'
import type { Workload } from './crash-loop.ts'

const TOPIC = 'consumed'
const PARTITIONS = [0, 1, 2]
const GROUPS = 12
/** This many groups have a member. The others commit from outside the group. */
const GROUPS_WITH_MEMBER = 4
const SESSION_TIMEOUT_MS = 300_000

export class Committers implements Workload {
  readonly #groups = Array.from({ length: GROUPS }, (_, number) => new Group(`group-${number}`))

  get acknowledged(): number {
    return this.#groups.reduce((sum, group) => sum + group.acknowledgedCount, 0)
  }

  get claim(): string {
    return `${this.acknowledged} commits of ${GROUPS} groups acknowledged; no committed offset was lost or went back`
  }

  async prepare([client]: Client[]): Promise<void> {
    await createTopic(client!, TOPIC, PARTITIONS.length)
    throwIfError((await groups.findCoordinators(client!, ['any'])).coordinators[0]!.errorCode, 'FindCoordinator')
    for (const group of this.#groups.slice(0, GROUPS_WITH_MEMBER)) await group.join(client!)
  }

  /** The groups change connections, so that every shard sends requests to every other. */
  load(clients: Client[], round: number): Promise<unknown> {
    return Promise.all(this.#groups.map((group, i) => group.run(clients[(i + round) % clients.length]!)))
  }

  async findDamage(clients: Client[]): Promise<string | null> {
    for (const [i, group] of this.#groups.entries()) {
      const damage = await group.findDamage(clients[i % clients.length]!)
      if (damage !== null) return `${group.id}: ${damage}`
    }
    return null
  }
}

/** Commits the same offset for all partitions, with one request in flight. */
class Group {
  readonly id: string
  acknowledgedCount = 0
  #member: groups.Joined | undefined
  #sent = 0
  #acknowledged = 0

  constructor(id: string) {
    this.id = id
  }

  async join(client: Client): Promise<void> {
    const member = await groups.join(client, this.id, '', SESSION_TIMEOUT_MS)
    throwIfError(member.errorCode, 'JoinGroup')
    throwIfError((await groups.sync(client, this.id, member, { [member.memberId]: 'all' })).errorCode, 'SyncGroup')
    this.#member = member
  }

  /** Commits until the connection ends. */
  async run(client: Client): Promise<void> {
    try {
      for (;;) {
        const offset = ++this.#sent
        const offsets = Object.fromEntries(PARTITIONS.map((partition) => [partition, offset]))
        for (const error of await groups.commit(client, this.id, TOPIC, offsets, this.#member))
          throwIfError(error, `${this.id} commits ${offset}`)
        this.#acknowledged = offset
        this.acknowledgedCount++
      }
    } catch (error) {
      if (!(error instanceof ConnectionEnded)) throw error
    }
  }

  async findDamage(client: Client): Promise<string | null> {
    const { errorCode, offsets, metadata } = await groups.committed(client, this.id, TOPIC, null)
    if (errorCode === ErrorCode.CoordinatorLoadInProgress) return this.findDamage(client)
    throwIfError(errorCode, 'OffsetFetch')
    if (this.#member !== undefined && (await groups.heartbeat(client, this.id, this.#member)) !== 0)
      return 'its member is unknown'
    const found = Object.values(offsets)
    if (this.#acknowledged > 0 && found.length !== PARTITIONS.length) return `it has ${found.length} committed offsets`
    for (const [i, offset] of found.entries()) {
      if (offset < this.#acknowledged) return `it has offset ${offset}, but ${this.#acknowledged} was acknowledged`
      if (offset > this.#sent || metadata[i] !== `at ${offset}`) return `offset ${offset} was never sent`
    }
    // A commit that was in flight may have survived. Once it has been read, it must stay.
    if (found.length > 0) this.#acknowledged = Math.min(...found)
    return null
  }
}
