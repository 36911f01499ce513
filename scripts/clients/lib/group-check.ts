// A consumer group of three: the members join one by one, one leaves, and one is killed with SIGKILL. After each
// rebalance every partition has one owner. Every record is consumed at least once and in order. In the end
// kafka-consumer-groups shows no lag.

import { createTopics, withClient } from '../../../test/kit/admin.ts'
import { kafkaCommand } from '../../../test/kit/kafka.ts'
import { run } from '../../../test/kit/run.ts'
import { produceParts, splitLines } from '../../../test/verify/lib/corpus.ts'
import type { OpenBroker } from './brokers.ts'
import type { ClientDriver, Installation } from './client.ts'
import { Ledger } from './ledger.ts'
import { Member } from './member.ts'
import { Changes } from './until.ts'

const PARTITIONS = 6
const STEP_TIMEOUT_MS = 60_000
const SESSION_MS = 6000
/** These broker settings give consumer groups (KIP-848) the same sessions. */
export const SHORT_SESSIONS = {
  'group.consumer.session.timeout.ms': SESSION_MS,
  'group.consumer.min.session.timeout.ms': SESSION_MS,
  'group.consumer.heartbeat.interval.ms': 500,
  'group.consumer.min.heartbeat.interval.ms': 500,
}
/** Records are produced with one member, with three, with two, while one is dead, and with the last. */
const STAGES = 5

interface GroupCase {
  readonly broker: Pick<OpenBroker, 'port' | 'address'>
  readonly topic: string
  readonly lines: readonly Buffer[]
  readonly strategy: string
  readonly commit: string
  /** Runs beside each rebalance of a group that has members. */
  readonly disturb?: (group: string) => Promise<void>
}

/** Resolves to the first violation, if there is one, and to the figures of the run. */
export async function checkGroup(client: ClientDriver, installation: Installation, given: GroupCase) {
  const scenario = new Scenario(client, installation, given)
  const startedMs = performance.now()
  const error = await scenario.run().then(
    () => null,
    ({ message }: Error) => message,
  )
  for (const member of scenario.members) member.kill()
  const seconds = Number(((performance.now() - startedMs) / 1000).toFixed(1))
  return { ok: error === null, error, duplicates: scenario.ledger.duplicates, seconds }
}

class Scenario {
  #client
  #installation
  #broker
  #lines
  #parameters
  #disturb
  #violation: string | null = null
  #produced = 0
  #changes = new Changes()
  ledger
  /** It includes those that have exited. */
  readonly members: Member[] = []

  constructor(client: ClientDriver, installation: Installation, given: GroupCase) {
    const { broker, topic, lines, strategy, commit, disturb } = given
    this.#disturb = disturb
    this.#client = client
    this.#installation = installation
    this.#broker = broker
    this.#lines = lines
    this.ledger = new Ledger(lines)
    const shared = { bootstrap: broker.address, topic, partitions: PARTITIONS }
    this.#parameters = { ...shared, group: `${topic}-group`, strategy, commit, sessionMs: SESSION_MS }
  }

  async run() {
    const { topic } = this.#parameters
    await withClient(this.#broker, (admin) => createTopics(admin, [{ name: topic, partitions: PARTITIONS }]))

    await this.#produce()
    const first = await this.#join('first', [])
    await this.#consumed()
    const second = await this.#join('second', [first])
    const third = await this.#join('third', [first, second])
    await this.#produce()
    await this.#consumed()

    second.stop()
    await this.#until('second has left', () => second.ended !== null)
    await this.#balanced('after second has left', [first, third])
    await this.#produce()
    await this.#consumed()

    third.kill()
    await this.#until('third is dead', () => third.ended !== null)
    await this.#produce()
    await this.#balanced('after third was killed', [first])
    await this.#consumed()
    await this.#produce()
    await this.#consumed()

    first.stop()
    await this.#until('first has left', () => first.ended !== null)
    await this.#expectNoLag()
  }

  async #join(name: string, others: Member[]) {
    const consumer = this.#client.consume(this.#installation, this.#parameters)
    const member = new Member(name, consumer, this.ledger, this.#onChange)
    this.members.push(member)
    await this.#balanced(`after ${name} has joined`, [...others, member])
    return member
  }

  /** Waits until every partition has one owner among the members, and the assignment is balanced. */
  async #balanced(when: string, members: Member[]) {
    if (this.members.length > 1) await this.#disturb?.(this.#parameters.group)
    await this.#until(`${when}: a balanced assignment`, () => {
      const owned = members.flatMap((member) => [...member.owned])
      const sizes = members.map((member) => member.owned.size)
      const isEven = Math.max(...sizes) - Math.min(...sizes) <= 1
      return isEven && owned.length === PARTITIONS && new Set(owned).size === PARTITIONS
    })
  }

  /** Members report through separate pipes, so owners are compared once all that has arrived is read. */
  #onChange = () => {
    this.#changes.changed()
    if (this.#disturb === undefined) return
    setImmediate(() => {
      const owned = this.members.flatMap((member) => (member.ended === null ? [...member.owned] : []))
      if (new Set(owned).size < owned.length) this.#violation ??= this.members.map(({ details }) => details).join('\n')
    })
  }

  #consumed() {
    return this.#until(
      () => `consumed to line ${this.#produced}, ${this.ledger.missing(0, this.#produced)} missing`,
      () => this.ledger.isWhole(0, this.#produced),
    )
  }

  #until(description: string | (() => string), condition: () => boolean) {
    const name = () => (typeof description === 'string' ? description : description())
    const holds = () => {
      if (this.ledger.damage !== null) throw new Error(this.ledger.damage)
      if (this.#violation !== null) throw new Error(`a partition has two owners:\n${this.#violation}`)
      return condition()
    }
    const details = () => this.members.map((member) => member.details).join('\n')
    return this.#changes.until(holds, STEP_TIMEOUT_MS, () => `timed out waiting for: ${name()}`, details)
  }

  /** kcat produces the next stage's lines: only the consumers are under test. */
  async #produce() {
    const stage = Math.ceil(this.#lines.length / STAGES)
    const from = this.#produced
    const lines = this.#lines.slice(from, from + stage)
    this.#produced += lines.length
    const bytes = Buffer.concat(lines.flatMap((line) => [line, Buffer.from('\n')]))
    const parts = splitLines(bytes, PARTITIONS)
    await produceParts(this.#broker.port, this.#parameters.topic, parts, ['-X', 'acks=all'])
  }

  async #expectNoLag() {
    const { bootstrap, group, topic } = this.#parameters
    const parameters = ['--bootstrap-server', bootstrap, '--describe', '--group', group, '--offsets']
    const tool = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand'
    const { code, stdout, stderr } = await run(kafkaCommand(tool, parameters))
    const rows = stdout.split('\n').filter((line) => line.startsWith(`${group} `))
    const offsets = rows.map((row) => row.split(/\s+/)).filter((columns) => columns[1] === topic)
    const total = offsets.reduce((sum, columns) => sum + Number(columns[3]), 0)
    const areEnds = offsets.every(([, , , current, end]) => current === end)
    const isEmpty = `${stdout}${stderr}`.includes('no active members')
    if (code === 0 && offsets.length === PARTITIONS && total === this.#lines.length && areEnds && isEmpty) return
    throw new Error(`committed offsets are not the log end offsets:\n${stdout}${stderr}`)
  }
}
