// Each group finds its coordinator through any node, even while __consumer_offsets must still be created. Its next
// member connects to another node, and resumes at the committed offsets.

import type { InstalledClient } from '../../../scripts/clients/lib/client.ts'
import { checkGroup } from '../../../scripts/clients/lib/group-check.ts'
import { Ledger } from '../../../scripts/clients/lib/ledger.ts'
import { Member } from '../../../scripts/clients/lib/member.ts'
import { startCluster } from '../../kit/cluster.ts'
import { coordinatorOf, waitFor } from '../lib/cluster-admin.ts'
import { attempt, numbered, reading, type Scenario, write } from './lines.ts'

const PARTITIONS = 6

export async function groups(scenario: Scenario): Promise<void> {
  const { directory, clients, isSmall, check } = scenario
  const cluster = await startCluster(directory, { settings: { 'group.initial.rebalance.delay.ms': 0 } })
  const lines = numbered(isSmall ? 500 : 5000)
  const half = lines.length / 2
  const active = await cluster.activeController()
  const standbyOf = (client: InstalledClient) => cluster.ids.filter((id) => id !== active)[clients.indexOf(client) % 2]!
  const forAll = (claim: string, action: (client: InstalledClient) => Promise<void>) =>
    Promise.all(clients.map((client) => attempt(scenario, `${client.name} ${claim}`, () => action(client))))

  await Promise.all(clients.map((client) => write(client, cluster.addressOf(active), client.key, lines.slice(0, half))))
  await forAll('is among the first groups of the cluster', (client) => consume(client, standbyOf(client), 0, half))
  await forAll('resumes through another node', async (client) => {
    const coordinator = await coordinatorOf(cluster, active, `${client.key}-readers`)
    const id = cluster.ids.find((each) => each !== coordinator && each !== standbyOf(client))!
    await write(client, cluster.addressOf(id), client.key, lines.slice(half))
    await consume(client, id, half, lines.length)
  })

  for (const client of isSmall ? clients.slice(0, 1) : clients) {
    const broker = { port: cluster.portOf(standbyOf(client)), address: cluster.addressOf(standbyOf(client)) }
    const given = {
      broker,
      topic: `${client.key}-members`,
      lines,
      strategy: client.strategies.at(-1)!,
      commit: client.commits[0]!,
    }
    const { ok, error, seconds } = await checkGroup(client, client.installation, given)
    check(ok, `${client.name}: three members join, leave and are killed: ${error ?? `${seconds} s`}`)
  }
  await cluster.close()

  /** A member consumes exactly these lines, and leaves its group. */
  async function consume(client: InstalledClient, id: number, from: number, to: number) {
    const ledger = new Ledger(lines)
    const program = client.consume(client.installation, reading(client, cluster.addressOf(id), client.key, PARTITIONS))
    const member = new Member('member', program, ledger, () => undefined)
    try {
      await waitFor('all records', () => ledger.damage !== null || ledger.isWhole(from, to))
      member.stop()
      await waitFor('the exit of the member', () => member.ended !== null)
    } catch (error) {
      member.kill()
      throw new Error(`${(error as Error).message}; ${ledger.missing(from, to)} are missing\n${member.details}`)
    }
    if (ledger.damage !== null) throw new Error(ledger.damage)
    if (ledger.records !== to - from) throw new Error(`${ledger.records - to + from} records too many`)
  }
}
