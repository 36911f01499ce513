// `millrace group redrive`: returns the dead letters of a share group to the topics and partitions that they came from.
//
// The consumer group GROUP.redrive keeps its place in the dead-letter topic. Invariant: that place passes a letter only once its record is
// written, so a run that fails may return a record twice, and loses none.
import { type Cluster, chosenPartitions } from '../../client/admin/cluster.ts'
import { configsOf } from '../../client/admin/configs.ts'
import { committedOffsetsAt } from '../../client/admin/groups.ts'
import { shareOffsetsOf } from '../../client/admin/share-groups.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import { commitOffsets } from '../../client/offset-requests.ts'
import { inOrder, nameOf, type TopicPartition } from '../../client/partitions.ts'
import type { FetchedRecord } from '../../client/records.ts'
import { CoordinatorConnection } from '../../client/routing/coordinator-connection.ts'
import { Failures } from '../../client/routing/retries.ts'
import { REQUEST_MS, type Router } from '../../client/routing/router.ts'
import { TopicLeaders } from '../../client/routing/topic-leaders.ts'
import { DEAD_LETTER_HEADER, DEAD_LETTERS_TOPIC } from '../../config/groups/dead-letter-topics.ts'
import { EARLIEST, LATEST } from '../../model/offset-marks.ts'
import { letterNumber, letterText } from '../records/dead-letter-headers.ts'
import type { RemoteOptions, Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'
import { RedriveTopic } from './redrive-topic.ts'

/** A record that is this much younger than its letter is another one, in a new topic of the same name. */
const CLOCK_SKEW_MS_MAX = 60_000

export interface RedriveOptions extends RemoteOptions {
  readonly from?: string
  readonly skipLost?: boolean
}

export class Redrive {
  readonly #cluster: Cluster
  readonly #group: string
  readonly #options: RedriveOptions
  readonly #router: Router
  readonly #keeperCoordinator: CoordinatorConnection
  readonly #topics = new Map<string, RedriveTopic>()
  /** The group's partitions by name. Anybody who may write a dead letter could name another one. */
  readonly #sources = new Map<string, TopicPartition & { records: number }>()
  readonly #errors: string[] = []
  #skipped = 0

  constructor(cluster: Cluster, group: string, options: RedriveOptions, router: Router) {
    this.#cluster = cluster
    this.#group = group
    this.#options = options
    this.#router = router
    this.#keeperCoordinator = new CoordinatorConnection(this.#keeper, router)
  }

  get #keeper(): string {
    return `${this.#group}.redrive`
  }

  async run(): Promise<Result> {
    const [cluster, group] = [this.#cluster, this.#group]
    for (const { topic, partition } of await cluster.callGroupCoordinator(group, (broker) =>
      shareOffsetsOf(broker, group),
    ))
      this.#sources.set(nameOf({ topic, partition }), { topic, partition, records: 0 })
    if (this.#sources.size === 0) throw new InputError(`${group} is not a share group that has read a topic`)
    const from = this.#options.from ?? (await this.#configuredTopic())
    try {
      for (const stretch of await this.#stretchesOf(from)) await this.#returnAll(stretch)
    } finally {
      this.#router.close()
    }
    const returned = [...this.#sources.values()].filter(({ records }) => records > 0).sort(inOrder)
    const lines = returned.map((each) => `returned ${each.records} records to ${nameOf(each)}`)
    if (this.#skipped > 0) lines.push(`skipped ${this.#skipped} dead letters`)
    return {
      json: { group, from, returned, skipped: this.#skipped },
      text: lines.join('\n') || 'returned no records',
      errors: this.#errors,
    }
  }

  async #configuredTopic(): Promise<string> {
    const group = this.#group
    const [result] = await this.#cluster.callGroupCoordinator(group, (broker) =>
      configsOf(broker, [{ group }], [DEAD_LETTERS_TOPIC]),
    )
    throwIfError(result!.errorCode, result!.errorMessage)
    const topic = result!.configs[0]?.value
    if (!topic) throw new InputError(`${group} has no ${DEAD_LETTERS_TOPIC}: name the topic with --from`)
    return topic
  }

  /** The ends are those of this moment, so a record that fails again does not go round. */
  async #stretchesOf(topic: string) {
    const cluster = this.#cluster
    const { partitions, errors } = await chosenPartitions(cluster, [{ topic, partitions: null }])
    this.#errors.push(...errors)
    const committed = await cluster.callGroupCoordinator(this.#keeper, (broker) =>
      committedOffsetsAt(broker, this.#keeper),
    )
    const places = new Map(committed.map((each) => [nameOf(each), each.offset]))
    const [starts, ends] = await Promise.all([
      cluster.offsets(partitions, EARLIEST),
      cluster.offsets(partitions, LATEST),
    ])
    return partitions.map((each, i) => {
      throwIfError(starts[i]!.errorCode || ends[i]!.errorCode, `the offsets of ${nameOf(each)} are unknown`)
      const [start, place = start] = [starts[i]!.offset, places.get(nameOf(each))]
      if (place < start) this.#router.notify(`${nameOf(each)}: offsets ${place} to ${start - 1} are deleted`)
      return { ...each, start: Math.max(place, start), end: ends[i]!.offset }
    })
  }

  async #returnAll({ start, end, ...where }: TopicPartition & { start: number; end: number }): Promise<void> {
    const letters = await this.#topicOf(where.topic)
    // A user who may not keep the place finds out before anything is returned.
    await this.#keepPlace(where, start)
    for (let next = start; next < end; await this.#keepPlace(where, next)) {
      const batches = await letters.read(where.partition, next)
      if (batches === null) throw new InputError(`${nameOf(where)} has lost offset ${next} meanwhile`)
      for (const letter of batches.records.filter(({ offset }) => offset >= next && offset < end)) {
        const problem = await this.#return(letter)
        if (problem === null) continue
        const line = `${nameOf(where)}: the dead letter at offset ${letter.offset} cannot be returned: ${problem}`
        if (!this.#options.skipLost) {
          this.#errors.push(`${line}. To go on without it: --skip-lost`)
          return this.#keepPlace(where, letter.offset)
        }
        this.#router.notify(line)
        this.#skipped++
      }
      next = Math.min(end, batches.nextOffset)
    }
  }

  /** Resolves to why the letter cannot be returned, or to null. That of another group is passed over. */
  async #return(letter: FetchedRecord): Promise<string | null> {
    if (letterText(letter, 'group') !== this.#group) return null
    const name = `${letterText(letter, 'topic')}-${letterText(letter, 'partition')}`
    const source = this.#sources.get(name)
    if (source === undefined) return `the group does not read ${shownText(name)}`
    const topic = await this.#topicOf(source.topic)
    let record: FetchedRecord = {
      ...letter,
      headers: letter.headers.filter(({ key }) => !key.startsWith(DEAD_LETTER_HEADER)),
    }
    if (record.key === null && record.value === null && record.headers.length === 0) {
      const offset = letterNumber(letter, 'offset')
      const original = offset === null ? undefined : await topic.recordAt(source.partition, offset)
      if (original === undefined || original.timestampMs > letter.timestampMs + CLOCK_SKEW_MS_MAX)
        return `it has no copy of its record, and ${name} no longer has that`
      record = original
    }
    if (!this.#options.dryRun) await topic.add(source.partition, record)
    source.records++
    return null
  }

  async #keepPlace(where: TopicPartition, newOffset: number): Promise<void> {
    if (this.#options.dryRun) return
    for (const topic of this.#topics.values()) await topic.flush()
    const keeper = this.#keeper
    const commit = async (coordinator: Client) => {
      const [result] = await commitOffsets(coordinator, keeper, [{ ...where, newOffset }])
      throwIfError(result!.partitions[0]!.errorCode, `the group ${keeper} cannot keep its place in ${nameOf(where)}`)
    }
    const { notify, closed } = this.#router
    await new Failures(keeper, notify).retry(closed, () => this.#keeperCoordinator.request(commit, REQUEST_MS))
  }

  /** A consumer's look-up never creates the topic. */
  async #topicOf(name: string): Promise<RedriveTopic> {
    const known = this.#topics.get(name)
    if (known !== undefined) return known
    const topic = new RedriveTopic(new TopicLeaders(this.#router, name, 'consumer'))
    this.#topics.set(name, topic)
    await topic.open()
    return topic
  }
}
