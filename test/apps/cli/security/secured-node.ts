// A node with the settings that `millrace tls init` writes for one host.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseProperties } from '../../../../src/base/config/properties.ts'
import { type BrokerProcess, startBroker } from '../../../kit/broker-process.ts'
import { freePort } from '../../../kit/ports.ts'
import { millrace } from '../millrace.ts'

export interface SecuredNode {
  /** The folder of `millrace tls init`. */
  readonly dir: string
  readonly broker: BrokerProcess
}

export async function startSecuredNode(parent: string): Promise<SecuredNode> {
  const dir = join(parent, 'secure')
  const places = `--dir ${dir} --config-dir ${dir}/node-1 --log-dir ${parent}/data`
  await millrace(`tls init 127.0.0.1 --port ${await freePort([1, 2])} ${places}`)
  const written = parseProperties(readFileSync(join(dir, 'node-1/server.properties'), 'utf8'))
  const settings = {
    ...Object.fromEntries(written.map(({ key, value }) => [key, value])),
    'millrace.journal.bytes': 16 << 20,
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
  }
  return { dir, broker: await startBroker({ directory: join(parent, 'data'), settings }) }
}
