// Do the commands of docs/security.md, word for word, give a cluster that keeps strangers out and survives a killed
// leader? Each host is a network namespace with its own name, the same ports and three shards. Java's clients use the
// file that the commands write.
//
//   npm run verify -- secure-hosts [--small] [--keep]     needs root, iproute2, nft, a JDK, and Maven once
import { Page } from '../docs/manual.ts'
import { retry } from '../kit/until.ts'
import type { Host } from './hosts/host.ts'
import { type Hosts, TIMEOUT_MS } from './hosts/hosts.ts'
import { enterNetwork, openHosts, renew, startAlice } from './hosts/secured.ts'
import { secondsSince } from './lib/parts.ts'
import { verify } from './lib/verify.ts'

const page = new Page('docs/security.md')
const onNodes = page.lines('From nothing in ten commands', 1)
const AS_ALICE = '--command-config alice.properties'

const network = await enterNetwork()

await verify('secure-hosts', {}, async ({ small }, report) => {
  const hosts = openHosts(network, report)
  const { client, nodes } = hosts
  const startedMs = performance.now()
  await client.type(...page.lines('From nothing in ten commands'))
  await Promise.all(nodes.map(formatAndStart))
  await client.type(...page.lines('From nothing in ten commands', 2))
  const read = await client.shell(`millrace consume orders --group readers --until-end ${AS_ALICE}`)
  report.check(read === 'a kettle\n', `the ten commands took ${secondsSince(startedMs)}, and alice reads her record`)
  await hosts.untilHealthy()
  await checkStrangers(hosts)

  const endWorkload = small ? null : await startAlice(hosts, 9092)
  await killLeader(hosts)
  await renew(hosts, page.lines('Renew certificates'), [9092, 9093, 9094])
  if (!small) await grow(hosts)
  await endWorkload?.()
})

function formatAndStart(host: Host): Promise<string> {
  return host.type(...onNodes.filter((line) => !line.endsWith(host.id === 1 ? '# the others' : '# node 1')))
}

async function checkStrangers({ client, nodes, report }: Hosts): Promise<void> {
  await client.type(
    'millrace tls init node-1 --dir other',
    'grep -v ssl.keystore secure/admin.properties > bare.properties',
    '(cat bare.properties; grep ssl.keystore other/admin.properties) > foreign.properties',
    `sed 's/password="/&x/' alice.properties > guess.properties`,
  )
  const refusals: readonly (readonly [who: string, line: string, reason: RegExp])[] = [
    ...[9092, 9093, 9094].map(
      (port) => [`plaintext on ${port}`, `status -b PLAINTEXT://node-2:${port}`, /requires? TLS/] as const,
    ),
    [
      'no certificate at the controller',
      'status -b node-2:9093 --command-config bare.properties',
      /client('s)? certificate/,
    ],
    ["another authority's admin", 'status --command-config foreign.properties', /client('s)? certificate/],
    ['a wrong password', 'topic list --command-config guess.properties', /check the user name and the password/],
    [
      'an address that the certificate lacks',
      `topic list -b ${network.hostOf(1)}:9092 ${AS_ALICE}`,
      /is for DNS:node-1/,
    ],
    ['alice without the right', `topic create payroll ${AS_ALICE}`, /TOPIC_AUTHORIZATION_FAILED/],
  ]
  for (const [who, line, reason] of refusals) {
    const { code, stdout, stderr } = await client.attempt(`millrace ${line}`)
    report.check(code === 1 && reason.test(stdout + stderr), `${who} is refused: ${(stderr || stdout).split('\n')[0]}`)
  }
  const [command = 'false'] = /millrace acl add [^"]*payroll/.exec(nodes.map(({ node }) => node.log).join()) ?? []
  await client.type(command)
  const { code } = await client.attempt(`millrace topic create payroll --partitions 6 ${AS_ALICE}`)
  report.check(code === 0, `the audit log's command lets her in: ${command}`)
}

/** The first victim is the active controller, and the second leads the partition then. */
async function killLeader(hosts: Hosts): Promise<void> {
  const { client, nodes, report } = hosts
  await client.type('millrace acl add --principal User:alice --operation Read,Write --topic payroll')
  const leaders = {
    'the active controller': 'millrace status | sed -n "s/^controllers: node \\([0-9]\\).*/\\1/p"',
    'a partition leader': `millrace topic describe orders | awk 'NR == 2 { print $3 }'`,
  }
  let sent = ''
  for (const [nth, [role, query]] of Object.entries(leaders).entries()) {
    const victim = nodes[Number(await retry(() => client.shell(query), TIMEOUT_MS)) - 1]!
    await victim.node.kill()
    const killedMs = performance.now()
    await client.shell(`millrace produce payroll --partition ${nth} ${AS_ALICE}`, { input: hosts.sample(nth) })
    report.say(
      `     ${victim.name} was killed as ${role}; alice's next records were acknowledged after ${secondsSince(killedMs)}`,
    )
    sent += hosts.sample(nth)
    await victim.type(onNodes.at(-1)!)
    await hosts.untilHealthy()
  }
  const read = await client.shell(`for p in 0 1; do millrace consume payroll:$p --until-end ${AS_ALICE}; done`)
  report.check(read === sent, 'both have rejoined, and her records come out identical')
}

async function grow({ all, client, report }: Hosts): Promise<void> {
  await client.type(...page.lines('Add a node or a client certificate'))
  await formatAndStart(all[3])
  await client.type(
    'millrace cluster spread',
    'millrace acl add --principal User:CN=billing --operation Read --topic payroll',
  )
  const { brokers } = JSON.parse(await retry(() => client.shell('millrace status --json'), TIMEOUT_MS))
  report.check(brokers.length === 4, 'node-4 has joined, and the cluster is healthy after a spread')
  const topics = await client.shell('millrace topic list --command-config secure/billing.properties')
  report.check(topics.includes('payroll') && !topics.includes('orders'), "billing's certificate sees only its topic")
}
