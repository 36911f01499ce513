// A node in the test's process, with the settings that `millrace tls init` writes for one host.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseProperties } from '../../../src/config/properties.ts'
import { freePort } from '../../kit/ports.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { millrace } from '../millrace.ts'

export interface SecuredNode {
  /** The folder of `millrace tls init`. */
  readonly dir: string
  readonly broker: TestBroker
}

export async function startSecuredNode(parent: string): Promise<SecuredNode> {
  const dir = join(parent, 'secure')
  const places = `--dir ${dir} --config-dir ${dir}/node-1 --log-dir ${parent}/data`
  await millrace(`tls init 127.0.0.1 --port ${await freePort([1, 2])} ${places}`)
  const written = parseProperties(readFileSync(join(dir, 'node-1/server.properties'), 'utf8'))
  const settings = {
    ...Object.fromEntries(written.map(({ key, value }) => [key, value])),
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
  }
  return { dir, broker: await TestBroker.start(settings, 'here') }
}
