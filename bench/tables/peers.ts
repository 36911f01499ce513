// Installs and starts the stores that tables are compared with. Each fsyncs before it acknowledges a write.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { npmPackages } from '../../scripts/clients/lib/node-programs.ts'
import { cached, install } from '../../test/kit/cache.ts'
import { NodeProcess } from '../../test/kit/node-process.ts'
import { freePort } from '../../test/kit/ports.ts'
import { until } from '../../test/kit/until.ts'

const SERVERS = { 'nats-server': '2.15.4', 'valkey-server': '9.1.0' }
const CLIENTS = { '@nats-io/kv': '3.4.0', '@nats-io/transport-node': '3.4.0', iovalkey: '0.4.0' }

export const VERSIONS = { ...SERVERS, ...CLIENTS }

export interface Server {
  readonly node: NodeProcess
  readonly port: number
}

export function installClients(): string {
  return npmPackages(`table-peers-${Object.values(CLIENTS).join('-')}`, CLIENTS)
}

export async function startNats(directory: string): Promise<Server> {
  const version = SERVERS['nats-server']
  const folder = cached(`nats-server-${version}`, (empty) => {
    install(['go', 'install', `github.com/nats-io/nats-server/v2@v${version}`], { cwd: empty, env: { GOBIN: empty } })
  })
  const port = await freePort()
  const config = `${directory}.conf`
  writeFileSync(config, `listen: "127.0.0.1:${port}"\njetstream { store_dir: "${directory}", sync_interval: always }\n`)
  const node = new NodeProcess([join(folder, 'nats-server'), '--config', config], { stderrPath: `${directory}.stderr` })
  await until(() => node.log.includes('Server is ready'))
  return { node, port }
}

export async function startValkey(directory: string): Promise<Server> {
  const version = SERVERS['valkey-server']
  const folder = cached(`valkey-server-${version}`, (empty) => {
    install(['micromamba', 'create', '-y', '-p', join(empty, 'env'), '-c', 'conda-forge', `valkey-server=${version}`])
  })
  const port = await freePort()
  mkdirSync(directory)
  const settings = { bind: '127.0.0.1', port, dir: directory, save: '', appendonly: 'yes', appendfsync: 'always' }
  const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`])
  const node = new NodeProcess([join(folder, 'env/bin/valkey-server'), ...flags], { stderrPath: `${directory}.stderr` })
  await node.waitForOutput(/Ready to accept connections/)
  return { node, port }
}
