// Runs docs/listeners.md. Packets are forwarded by nft, as Docker and a gateway forward them.
import { parseArgs } from 'node:util'
import { Page } from '../../docs/manual.ts'
import { imageVariables } from '../../kit/image.ts'
import { ROOT } from '../lib/verify.ts'
import type { Host } from './host.ts'
import type { Hosts } from './hosts.ts'

const page = new Page('docs/listeners.md')
const DOCKER_RUN_OPTIONS = {
  detach: { type: 'boolean', short: 'd' },
  publish: { type: 'string', short: 'p' },
  volume: { type: 'string', short: 'v' },
  env: { type: 'string', short: 'e' },
} as const

/**
 * There is no Docker daemon here. A host runs the image's entry point with the variables and the published port of
 * `docker run`.
 */
export async function docker(hosts: Hosts): Promise<void> {
  const { client, network, report } = hosts
  const [container] = hosts.all
  const [dockerRun, ...commands] = page.lines('Docker')
  const { values } = parseArgs({ args: dockerRun!.split(' '), options: DOCKER_RUN_OPTIONS, allowPositionals: true })
  const ofImage = Object.entries(imageVariables()).map((pair) => pair.join('='))
  await container
    .launch(`env ${ofImage.join(' ')} ${values.env} sh ${ROOT}examples/container/start.sh`)
    .waitForOutput(/listening on/)
  const [address, port, containerPort] = values.publish!.split(':')
  await client.shell('echo 1 > /proc/sys/net/ipv4/conf/eth0/route_localnet')
  await whileForwarding(
    client,
    'output',
    `${address} tcp dport ${port}`,
    `${network.hostOf(container.id)}:${containerPort}`,
    async () => {
      await client.type(...commands)
      const metadata = await client.shell(`kcat -b localhost:${port} -L`)
      const records = await client.shell(`kcat -b localhost:${port} -C -t orders -e -q`)
      report.check(
        metadata.includes(`at localhost:${port}`) && records === 'a kettle\n',
        'a client uses the published port of a container',
      )
    },
  )
  const volume = values.volume!.split(':')[1]
  report.check((await container.attempt(`test -e ${volume}/meta.properties`)).code === 0, 'the data is in the volume')
}

/** The outside client cannot reach the broker but through the gateway. */
export async function nat(hosts: Hosts): Promise<void> {
  const { network } = hosts
  const [broker, inside, , gateway, outside] = hosts.all
  const [produce, consume] = page.lines('NAT and port forwarding', 1) as [string, string]
  broker.file = `${page.lines('NAT and port forwarding').join('\n')}\n`
  await broker.type('millrace start server.properties')
  hosts.setName('gateway.example.com', network.hostOf(gateway.id))
  network.cut(broker.id, [outside.id], 'both')
  await gateway.shell('echo 1 > /proc/sys/net/ipv4/ip_forward')
  await whileForwarding(
    gateway,
    'prerouting',
    `${network.hostOf(gateway.id)} tcp dport 19092`,
    `${network.hostOf(broker.id)}:9094`,
    async () => {
      await inside.type(produce)
      hosts.report.check(
        (await outside.type(consume)) === 'a kettle\n',
        'clients on both sides of a gateway use their own listeners',
      )
    },
  )
  network.heal(broker.id)
}

async function whileForwarding(
  host: Host,
  hook: string,
  destination: string,
  target: string,
  action: () => Promise<void>,
) {
  const rules = `table ip forwarding {
    chain incoming { type nat hook ${hook} priority -100; ip daddr ${destination} dnat to ${target}; }
    chain outgoing { type nat hook postrouting priority 100; ct status dnat masquerade; }
  }\n`
  await host.shell('nft -f -', { input: rules })
  await action()
  await host.shell('nft delete table ip forwarding')
}
