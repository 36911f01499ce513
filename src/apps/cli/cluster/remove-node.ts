// Decommissions a node: reassigns its replicas, removes it from the voters, and unregisters it. A running node must be
// stopped before the last step, because it would register again. The command waits for that. A dead node loses its vote
// first. A controller with a balancer goes on if the command ends.
//
// Each step looks at the cluster anew, so the controller, a second command or Kafka's tools may have taken it already.
//
// Invariant: a node is released only when a broker has found no replica of it in the whole metadata.

import { LEAVING_AT_ONCE, LEAVING_FACTOR } from '../../../base/config/balance-definitions.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { unregisterBrokerApi } from '../../../base/wire/generated/64-unregister-broker.ts'
import { balanceOf, setBrokerState } from '../../../client/admin/balance.ts'
import { quorumFrom } from '../../../client/admin/health/controllers.ts'
import { OBSERVER_SILENT_MS_MAX } from '../../../client/admin/health/judgement.ts'
import { countReplicasOn } from '../../../client/admin/hidden.ts'
import { type Client, hasCode, throwIfError } from '../../../client/client.ts'
import type { Result } from '../remote.ts'
import { InputError } from '../terminal.ts'
import { electWithLoss, offlineOn } from './last-replicas.ts'
import { brokerOf, findPlacement, hasReplicaOn, type Placement } from './placement.ts'
import { type RunOptions, runReassignments } from './reassignment-run.ts'
import { type KeptVote, removeVoter, voterOf } from './remove-voter.ts'

const POLL_MS = 500
/** The balancer's report shows a leaving broker within this time, even in a very large cluster. */
const REPORT_MS_MAX = 30_000

/** The goal in `run` names the node as leaving. */
export function removeNode(node: number, run: RunOptions): Promise<Result> {
  return new Removal(node, run).run()
}

class Removal {
  readonly #node: number
  readonly #run: RunOptions
  readonly #lostPartitions: string[] = []
  #isVoter = false
  /** This says how far the controller has taken over. */
  #handover: 'new' | 'marked' | 'seen' | 'denied' = 'new'
  #markedMs = 0
  #lastPrompt = ''

  constructor(node: number, run: RunOptions) {
    this.#node = node
    this.#run = run
  }

  async run(): Promise<Result> {
    const node = this.#node
    const { withBroker, print, clock } = this.#run
    const refusal = await withBroker((client) => this.#validate(client))
    if (refusal !== null) return { json: null, text: '', errors: [refusal] }

    const steps = { ...this.#run, delegate: this.#delegate.bind(this), prepare: this.#prepare.bind(this) }
    for (;;) {
      const { partitions, hindrances } = await runReassignments(steps)
      if (hindrances.length > 0) return this.#result(hindrances)
      const left = await withBroker((client) => countReplicasOn(client, node))
      if (left?.hiddenCount) return this.#result([hiddenRefusal(node, left.hiddenCount)])
      // Metadata also leaves out the new partitions of a compacted topic that grows, which have only copies.
      if (left?.replicaCount && !this.#run.acceptsLoss) {
        this.#prompt(`waiting: node ${node} has ${left.replicaCount} replicas of new partitions`)
        await clock.sleep(POLL_MS)
        continue
      }
      if (partitions > 0) print(`node ${node} has no replicas any more`)

      const kept = await withBroker((client) => this.#takeVote(client))
      if (kept?.mayPass === false) return this.#result([kept.text])
      if (kept === null && (await withBroker((client) => this.#unregisterIfStopped(client)))) {
        // Until then `status` would take the node's last fetch for that of a controller without a vote.
        await clock.sleep(OBSERVER_SILENT_MS_MAX)
        return this.#result([])
      }
      this.#prompt(kept?.text ?? `stop node ${node} now: nothing depends on it any more`)
      await clock.sleep(POLL_MS)
    }
  }

  #result(hindrances: readonly string[]): Result {
    const node = this.#node
    const lost = this.#run.acceptsLoss ? { lostPartitions: this.#lostPartitions } : {}
    if (hindrances.length > 0)
      return { json: { node, isRemoved: false, hindrances, ...lost }, text: '', errors: hindrances }
    return { json: { node, isRemoved: true, ...lost }, text: `node ${node} is out of the cluster` }
  }

  #prompt(line: string): void {
    if (line !== this.#lastPrompt) this.#run.prompt(line)
    this.#lastPrompt = line
  }

  async #validate(client: Client): Promise<string | null> {
    const node = this.#node
    const placement = await findPlacement(client)
    const replicas = await countReplicasOn(client, node)
    if (replicas?.hiddenCount) return hiddenRefusal(node, replicas.hiddenCount)

    const broker = brokerOf(placement, node)
    this.#isVoter = (await voterOf(client, node)) !== null
    if (broker === undefined && !this.#isVoter && !hasAnyReplica(placement, node))
      return `the cluster has no node ${node}`

    // A mere restart during its removal would otherwise cost the records.
    if (broker?.isServing && this.#run.acceptsLoss) return `node ${node} is running: remove it without --accept-loss`
    return null
  }

  /** Takes the steps that a dead node need not wait with. Resolves to what hinders them. */
  async #prepare(client: Client, placement: Placement): Promise<readonly string[]> {
    const node = this.#node
    if (brokerOf(placement, node)?.isServing) return []
    const kept = await this.#takeVote(client)
    const hindrances = kept === null ? [] : [kept.text]
    if (!this.#run.acceptsLoss || offlineOn(placement, node).length === 0) return hindrances

    // The controller waits for the records of a broker for as long as that is registered.
    await this.#unregisterIfStopped(client)
    const { elected, errors } = await electWithLoss(client, placement, node)
    for (const name of elected) this.#run.print(`${name} goes on without the records that only node ${node} had`)
    this.#lostPartitions.push(...elected)
    return [...hindrances, ...errors]
  }

  async #takeVote(client: Client): Promise<KeptVote | null> {
    const kept = await removeVoter(client, this.#node, this.#run.clock)
    if (kept === null && this.#isVoter) await this.#reportVoters(client)
    this.#isVoter = kept !== null
    return kept
  }

  async #reportVoters(client: Client): Promise<void> {
    const { currentVoters } = await quorumFrom(client)
    this.#run.print(`node ${this.#node} is no longer a voter`)
    if (currentVoters.length < 3)
      this.#run.print('with fewer than 3 voters, the cluster stops when one fails: add a node that is a controller')
  }

  /** Resolves to false if the broker still serves. */
  async #unregisterIfStopped(client: Client): Promise<boolean> {
    const broker = brokerOf(await findPlacement(client), this.#node)
    if (broker === undefined) return true
    if (broker.isServing) return false

    const { errorCode, errorMessage } = await client.request(unregisterBrokerApi, { brokerId: this.#node })
    if (errorCode !== ErrorCode.BrokerIdNotRegistered) throwIfError(errorCode, errorMessage)
    return true
  }

  async #delegate(client: Client, placement: Placement): Promise<readonly string[] | null> {
    const node = this.#node
    const balance = this.#handover === 'denied' ? null : await balanceOf(client)
    const state = balance?.brokers.find((each) => each.node === node)?.state
    if (balance === null || state === undefined) return null

    // A broker without a registration cannot be marked, and has lost the details of an earlier mark.
    if (brokerOf(placement, node) === undefined) {
      if (state !== 'leaving') this.#prompt(`keep this command running: node ${node} is not registered`)
      this.#handover = 'new'
      return null
    }

    if (this.#handover === 'new') {
      if (!(await this.#mark(client))) return null
    } else if (state === 'leaving') this.#handover = 'seen'
    else if (this.#handover === 'seen' || this.#run.clock.nowMs() - this.#markedMs > REPORT_MS_MAX) {
      throw new InputError(`somebody else has ended the removal of node ${node}`)
    }
    return balance.obstacles.filter((text) => text.startsWith(`broker ${node} is leaving`))
  }

  /** Resolves to whether the controller takes over. */
  async #mark(client: Client): Promise<boolean> {
    const node = this.#node
    const { goal, atOnce, print, clock } = this.#run
    const details = { [LEAVING_FACTOR]: goal.replicationFactor, [LEAVING_AT_ONCE]: atOnce }
    try {
      await setBrokerState(client, node, 'leaving', details)
    } catch (error) {
      // The broker has been unregistered since the poll began.
      if (hasCode(error, ErrorCode.InvalidRequest)) return false
      if (!hasCode(error, ErrorCode.ClusterAuthorizationFailed)) throw error
      print(
        'keep this command running: the controller takes over only from a user with Alter and AlterConfigs on the cluster',
      )
      this.#handover = 'denied'
      return false
    }
    print(`node ${node} is leaving, also if this command ends. To keep it: millrace cluster undrain ${node}`)
    this.#handover = 'marked'
    this.#markedMs = clock.nowMs()
    return true
  }
}

function hiddenRefusal(node: number, count: number): string {
  return `node ${node} has ${count} replicas of topics that this user may not describe: its removal needs that right`
}

function hasAnyReplica({ partitions }: Placement, node: number): boolean {
  return partitions.some((each) => hasReplicaOn(each, node))
}
