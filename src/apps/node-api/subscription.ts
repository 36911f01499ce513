// The topics of one consumer: those that it names, and those that its patterns match now.

import { USUAL_DEAD_LETTERS_PREFIX } from '../../base/config/groups/dead-letter-topics.ts'
import { TopicNotFoundError } from '../../client/log/errors.ts'
import { metadataOf } from '../../client/routing/metadata.ts'
import { ignoreTransient, pause } from '../../client/routing/retries.ts'
import type { Router } from '../../client/routing/router.ts'
import type { TopicLeaders } from '../../client/routing/topic-leaders.ts'
import type { Opening } from './opening.ts'

/** Each look lists all topics of the cluster. A topic that is found late still begins at its first record. */
const MATCH_MS = 5000

export class Subscription {
  readonly topics = new Map<string, TopicLeaders>()
  /** It is called after each further look for topics. */
  afterMatching: () => Promise<void> | undefined = () => undefined
  readonly #names: readonly string[]
  readonly #patterns: readonly RegExp[]
  readonly #router: Router
  readonly #opening: Opening
  readonly #ending = new AbortController()
  /** The group's dead letters go to this topic, so no pattern takes it. */
  #excluded: string | undefined
  readonly #isShared: boolean
  #turn = 0

  constructor(wanted: readonly (string | RegExp)[], isShared: boolean, router: Router, opening: Opening) {
    this.#isShared = isShared
    this.#names = wanted.filter((each) => typeof each === 'string')
    this.#patterns = wanted.filter((each) => typeof each !== 'string')
    this.#router = router
    this.#opening = opening
  }

  /** Afterwards `onFailure` gets any error that ends the consumer, as the deletion of a named topic does. */
  async open(excluded: string | undefined, onFailure: (error: unknown) => void): Promise<void> {
    this.#excluded = excluded
    for (const name of this.#names) await this.#add(name, onFailure)
    if (this.#patterns.length === 0) return
    await this.#opening.retry('the list of topics', () => this.#addMatches())
    this.#keepMatching().catch(onFailure)
  }

  close(): void {
    this.#ending.abort()
    for (const leaders of this.topics.values()) leaders.close()
  }

  async #keepMatching(): Promise<void> {
    const { signal } = this.#ending
    for (await pause(MATCH_MS, signal); !signal.aborted; await pause(MATCH_MS, signal)) {
      await this.#addMatches().catch(ignoreTransient)
      await this.afterMatching()
    }
  }

  async #addMatches(): Promise<void> {
    const { topics } = await this.#router.atAny(this.#turn++, (broker) => metadataOf(broker, null))
    for (const { name, isInternal } of topics) {
      if (name === null || isInternal || name === this.#excluded || this.topics.has(name)) continue
      if (!this.#patterns.some((pattern) => this.#matches(pattern, name))) continue
      await this.#add(name, () => this.#remove(name)).catch((error) => {
        if (!(error instanceof TopicNotFoundError)) throw error
      })
    }
  }

  /** A worker that took another's dead letters by mistake would run them, and two such would pass a job on for ever. */
  #matches(pattern: RegExp, name: string): boolean {
    if (this.#isShared && name.startsWith(USUAL_DEAD_LETTERS_PREFIX) && !/dlq/i.test(pattern.source)) return false
    // Unlike `test`, this keeps no position in a global pattern.
    return name.search(pattern) >= 0
  }

  async #add(name: string, onLost: (error: unknown) => void): Promise<void> {
    const leaders = await this.#opening.leadersOf(name, 'consumer', onLost)
    if (this.#ending.signal.aborted) leaders.close()
    else this.topics.set(name, leaders)
  }

  #remove(name: string): void {
    this.topics.get(name)?.close()
    this.topics.delete(name)
  }
}
