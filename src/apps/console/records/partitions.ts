// Checks the partitions that a request names against those of the topic, and parses lists of positions in them.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { type Client, RefusedError } from '../../../client/client.ts'
import type { Link } from '../broker-link.ts'
import { BadRequest } from '../query.ts'
import { describeTopic } from '../topics.ts'
import type { BatchSource } from './stored-batches.ts'

/** Proxies pass a URL with a list of this length. */
export const POSITIONS_LENGTH_MAX = 6000

export type Position = readonly [partition: number, offset: number]

export class Leaders {
  readonly topic: string
  readonly #leaders: ReadonlyMap<number, Client | null>

  private constructor(topic: string, leaders: ReadonlyMap<number, Client | null>) {
    this.topic = topic
    this.#leaders = leaders
  }

  static async of({ client, cluster }: Link, topic: string): Promise<Leaders> {
    await describeTopic(client, topic)
    return new Leaders(topic, await cluster.connectToLeaders(topic))
  }

  get partitions(): readonly number[] {
    return [...this.#leaders.keys()]
  }

  /** Returns null if the partition has no reachable leader. */
  find(partition: number): BatchSource | null {
    const { topic } = this
    const leader = this.#leaders.get(partition)
    if (leader === undefined) throw new BadRequest(`${topic} has no partition ${partition}`)
    return leader && { topic, partition, leader }
  }

  require(partition: number): BatchSource {
    const source = this.find(partition)
    if (source !== null) return source
    throw new RefusedError(ErrorCode.LeaderNotAvailable, `${this.topic}-${partition} has no reachable leader`)
  }
}

/** Parses `partition:offset,…`, the value of the parameter `name`. */
export function positionsIn(text: string, name: string): Position[] {
  if (text === '') return []
  return text.split(',').map((each) => {
    const [, partition, offset] = /^(\d{1,10}):(\d{1,16})$/.exec(each) ?? []
    if (!Number.isSafeInteger(Number(offset))) throw new BadRequest(`${name} is not partition:offset,…`)
    return [Number(partition), Number(offset)]
  })
}

export function positionsText(positions: readonly Position[]): string {
  return positions.map((position) => position.join(':')).join()
}
