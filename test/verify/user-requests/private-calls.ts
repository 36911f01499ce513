// Makes one of millrace's private calls from its example.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { Operation } from '../../../src/base/model/acl.ts'
import type { CallDefinition } from '../../../src/base/model/private-calls.ts'
import type { Plain } from '../../base/wire/support/messages.ts'
import type { Random } from '../../kit/random.ts'
import { ROOT } from '../lib/verify.ts'
import { oddJson } from './odd-values.ts'
import type { Usual } from './requests.ts'

type Call = CallDefinition<object> & { readonly to: 'broker' | 'controller' }

const FILES = [
  'src/base/model/private-calls.ts',
  'src/base/model/controller-calls.ts',
  'src/services/transfer/travelling.ts',
  ...readdirSync(join(ROOT, 'src/features')).map((name) => `src/features/${name}/model/calls.ts`),
].map((path) => join(ROOT, path))

const CALLS = (await Promise.all(FILES.filter(existsSync).map((path) => import(path))))
  .flatMap((module) => Object.values<Call>(module))
  .filter((each) => each.method !== undefined && each.needs !== Operation.ClusterAction)

export function privateCall(usual: Usual, random: Random): { api: string; request: Plain } {
  // The calls to the controller are those that change the metadata.
  const changing = CALLS.filter(({ to }) => to === 'controller')
  const { to, method, example } = random.oneOf(changing.length === 0 || random.chance(4) ? CALLS : changing)
  const filled = Object.fromEntries(Object.entries(example).map(([name, value]) => [name, usual([name]) ?? value]))
  const argument = random.chance(2) ? filled : oddJson(filled, random)
  const call = Buffer.from(JSON.stringify({ method, argument })).toString('base64')
  return { api: to === 'controller' ? 'IncrementalAlterConfigs' : 'DescribeProducers', request: { call } }
}
