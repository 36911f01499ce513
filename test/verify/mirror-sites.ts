// Do the commands of docs/mirroring.md, word for word, carry two secured clusters through the loss of a site and back? Each host is a
// network namespace with its own name, the same ports and three shards. A round trip between the sites takes 50 ms.
//
//   npm run verify -- mirror-sites [--keep]     needs root, iproute2 and Python 3
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { groupBy } from '../../src/lib/group-by.ts'
import { Page } from '../docs/manual.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { retry, until } from '../kit/until.ts'
import { Host } from './hosts/host.ts'
import { secondsSince } from './lib/parts.ts'
import { currentNetwork, inNetwork } from './lib/test-network.ts'
import type { Report } from './lib/verify.ts'
import { requirePrograms, requireRoot, verify } from './lib/verify.ts'

const page = new Page('docs/mirroring.md')
const IDS = { east: [1, 2, 3], west: [4, 5, 6] }
/** Each site has a host for its operator and its clients. */
const DESKS = { east: 7, west: 8 }
const CLUSTER_IDS = { east: '5L6g3nShT-eMCtK--X86sw', west: 'MkU3OEVBNTcwNTJENDM2Qg' }
const TIMEOUT_MS = 120_000
const AS_ALICE = '--command-config alice.properties'
type Name = keyof typeof IDS

if (currentNetwork() === null) {
  requireRoot('it creates network namespaces')
  requirePrograms('ip', 'python3')
  process.exit(await inNetwork(DESKS.west, process.argv.slice(1)))
}
const ip = (line: string) => execFileSync('ip', line.split(' '))

await verify('mirror-sites', {}, async (_, report) => {
  const { check, say } = report
  const hosts = await openSites(report)
  const [east, west] = [hosts[DESKS.east]!, hosts[DESKS.west]!]
  const type = async (lines: readonly string[]) => {
    let output = ''
    for (const line of lines) output = await (line.endsWith('--profile east') ? east : west).type(line)
    return output.trim()
  }
  const produce = (desk: Host, word: string, count: number) =>
    desk.shell(`seq -f '${word}-%g' ${count} | sed 's/.*/&:&/' | millrace produce orders --key-separator : ${AS_ALICE}`)
  const records = async (desk: Host, flags = '') =>
    (await desk.shell(`millrace consume orders --until-end --format '%p %o %s\\n' ${flags} ${AS_ALICE} | sort`))
      .split('\n')
      .slice(0, -1)
  const untilEqual = () => until(async () => `${await records(east)}` === `${await records(west)}`, TIMEOUT_MS)

  const roundTrip = await west.shell(
    `python3 -c "import socket,timeit; print(min(timeit.repeat(lambda: socket.create_connection(('node-1', 9092)), number=1)) * 1000)"`,
  )
  check(Number(roundTrip) >= 50, `a round trip takes ${Number(roundTrip).toFixed(1)} ms`)
  await east.type(
    'millrace topic create orders --partitions 6 --profile east',
    'millrace acl add --principal User:alice --producer --consumer --topic orders --group readers --profile east',
  )
  await produce(east, 'early', 20_000)
  await records(east, '--group readers')
  say(await type(page.lines('Migrate')))
  await type(page.lines('Control the traffic'))
  await untilEqual()
  await until(
    async () => /orders +0 +[1-9]/.test((await west.attempt('millrace group describe readers --profile west')).stdout),
    TIMEOUT_MS,
  )
  await west.type('millrace mirror start east --profile west')
  const refusal = await produce(west, 'refused', 1).catch(({ message }) => message)
  check(/read-only mirror of east/.test(refusal), 'alice reads in west by her copied ACLs, and cannot write')

  const load = east.shell(
    `for i in $(seq 60); do seq -f "load-$i-%g" 100 | sed 's/.*/&:&/'; sleep 0.1; done | millrace produce orders --key-separator : ${AS_ALICE}`,
  )
  await until(async () => (await records(west, '--from -1')).some((line) => line.includes('load')), TIMEOUT_MS)
  ip('link set far down')
  await load
  await produce(east, 'cut-off', 500)
  const startedMs = performance.now()
  say(`${await type(page.lines('Failover drill'))}, after ${secondsSince(startedMs)}`)
  await produce(west, 'west', 5000)
  const [ofEast, ofWest] = [await records(east), await records(west)]
  check(
    `${await records(west, '--group readers')}` === `${ofWest.filter((line) => !line.includes('early'))}`,
    'the group resumes in west where it stopped',
  )
  check(ofWest.filter((line) => line.includes('west')).length === 5000, 'west takes writes while east is cut off')

  ip('link set far up')
  // This node misses the truncation, and must catch up on it.
  await hosts[1]!.node.kill()
  const kept = new Set(ofWest)
  const lost = groupBy(
    ofEast.filter((line) => !kept.has(line)).map((line) => line.split(' ').map(Number)),
    ([partition]) => partition,
  )
  const expected = Array.from(lost, ([partition, rows]) => {
    const offsets = rows.map(([, offset]) => offset!)
    return `orders-${partition}: ${rows.length} records at offsets ${Math.min(...offsets)} to ${Math.max(...offsets)}`
  })
  await until(
    async () => (await east.attempt('millrace status --json --profile east')).stdout.includes('"isFenced": true'),
    TIMEOUT_MS,
  )
  const refused = await east.attempt('millrace mirror reverse west --profile east')
  check(
    refused.code === 1 && refused.stdout.trim() === expected.join('\n'),
    `reverse names exactly what east would lose, and refuses: ${refused.stderr.trim()}`,
  )
  const [reversed] = await Promise.all([type(page.lines('Failover drill', 1)), produce(west, 'meanwhile', 5000)])
  check(
    reversed === [...expected.map((line) => `discarding ${line}`), 'orders mirrors west'].join('\n'),
    'with --discard it names the same, and east follows',
  )
  await hosts[1]!.type('millrace start /etc/millrace/server.properties')
  await retry(() => east.shell('millrace status --profile east'), TIMEOUT_MS)
  await hosts[2]!.node.kill()
  await untilEqual()
  await hosts[2]!.type('millrace start /etc/millrace/server.properties')
  await retry(() => east.shell('millrace status --profile east'), TIMEOUT_MS)

  await type(page.lines('Failover drill', 2))
  await produce(east, 'back', 100)
  await type(page.lines('Migrate', 1))
  const [first, second] = [await records(east), await records(west)]
  const final = new Set(first)
  check(
    `${first}` === `${second}` && ofWest.every((line) => final.has(line)) && first.length === ofWest.length + 5100,
    `after a failback and a migration, both sites have the same ${first.length} records, and all that west acknowledged`,
  )
})

/** Resolves to the hosts by their ids, with both clusters running. */
async function openSites({ directory }: Report): Promise<Record<number, Host>> {
  const [network, ids] = [currentNetwork()!, [...IDS.east, ...IDS.west, DESKS.east, DESKS.west]]
  await new NodeProcess(['python3', join(import.meta.dirname, 'mirror/distance.py'), '0.025'], {
    stderrPath: join(directory, 'distance.stderr'),
  }).waitForOutput(/ready/)
  for (const line of [
    'add west up type bridge',
    'set near master hub up',
    'set far master west up',
    ...[...IDS.west, DESKS.west].map((id) => `set port${id} master west`),
  ])
    ip(`link ${line}`)
  const shared = mkdirSync(join(directory, 'hosts'), { recursive: true })!
  writeFileSync(join(shared, 'resolv.conf'), 'nameserver 127.0.0.1\n')
  writeFileSync(
    join(shared, 'hosts'),
    ['127.0.0.1 localhost', ...ids.map((id) => `${network.hostOf(id)} node-${id}`)].join('\n'),
  )
  const hosts = Object.fromEntries(ids.map((id) => [id, new Host(id, shared, network.launch(id).tracer)]))
  for (const name of ['east', 'west'] as const)
    await hosts[DESKS[name]]!.type(
      `millrace tls init ${IDS[name].map((id) => `node-${id}`).join(' ')}`,
      ...IDS[name].map((id, i) => `rsync -a secure/node-${i + 1}/ node-${id}:/etc/millrace/`),
    )
  await Promise.all([startSite(hosts, 'east', 'west'), startSite(hosts, 'west', 'east')])
  return hosts
}

async function startSite(hosts: Record<number, Host>, name: Name, other: Name): Promise<void> {
  const towards = (site: Name, lines: readonly string[]) =>
    lines.map((line) => line.replaceAll('east', site).replace(/(?<=node-)\d/g, (n) => `${IDS[site][Number(n) - 1]}`))
  const started = IDS[name].map((id, i) => {
    const host = hosts[id]!
    host.write(`config/${other}-ca.pem`, hosts[DESKS[other]]!.read('secure/ca.pem'))
    host.write(
      'config/server.properties',
      [host.read('config/server.properties'), ...towards(other, page.lines('Connect to the source', 1))].join('\n'),
    )
    const format = `millrace format --cluster-id ${CLUSTER_IDS[name]} --config /etc/millrace/server.properties ${i === 0 ? '--standalone' : '--no-initial-controllers'}`
    return host.type(format, 'millrace start /etc/millrace/server.properties')
  })
  await Promise.all(started)
  const desk = hosts[DESKS[name]]!
  await desk.type(
    `millrace profile add ${name} --from secure/admin.properties`,
    'echo change-me > mirror.password',
    'cp secure/client.properties alice.properties',
  )
  await desk.type(
    ...towards(name, page.lines('Connect to the source')),
    `millrace user add alice --save-to alice.properties --profile ${name}`,
  )
  await until(
    async () =>
      JSON.parse((await desk.attempt(`millrace status --json --profile ${name}`)).stdout).quorum?.voters.length === 3,
    TIMEOUT_MS,
  )
}
