// `millrace config`: describes, sets and deletes the configs of topics, brokers and groups.

import { type Command, Option } from 'commander'
import { CORDONED } from '../../base/config/cordoned-directories.ts'
import {
  configsOf,
  deleteConfigs,
  type NamedValue,
  type Resource,
  setConfigs,
  withoutSecret,
  withSources,
} from '../../client/admin/configs.ts'
import { errorLines } from '../../client/admin/errors.ts'
import type { Client } from '../../client/client.ts'
import { NO_TIMEOUT } from '../../client/routing/brokers.ts'
import { collectConfig } from './arguments.ts'
import {
  changing,
  type RemoteOptions,
  type Result,
  remote,
  resultOf,
  runInCluster,
  runRemote,
  usingCluster,
} from './remote.ts'
import { table } from './table.ts'
import type { Terminal } from './terminal.ts'

/** Only the broker itself can check the files that these configs name, and reload them. */
const STORE_CONFIG = /^listener\.name\.[^.]+\.ssl\./

interface ResourceOptions extends RemoteOptions, Resource {}

interface DescribeOptions extends ResourceOptions {
  readonly all?: boolean
}

export function addConfigCommands(parent: Command, terminal: Terminal): void {
  const config = parent.command('config').description('Describe and alter the configs of topics, brokers and groups.')
  const describe = ofResource(
    remote(config.command('describe').description('Show the configs that are set on a topic, a broker or a group.')),
  )
    .option('-a, --all', 'include default values')
    .action((options: DescribeOptions) => {
      checkResource(describe, options)
      return runRemote(options, terminal, (client) => describeWhereKnown(client, options))
    })
  const set = ofResource(
    changing(config.command('set')).description('Set configs. They take effect without a restart.'),
  )
    .argument('<name=value...>', 'the configs to set', collectConfig)
    .action((configs: NamedValue[], options: ResourceOptions) => {
      checkResource(set, options)
      const shown = configs.map((each) => `${each.name}=${withoutSecret(options, each).value ?? '(hidden)'}`)
      const text = `${nameOf(options)}: set ${shown.join(', ')}`
      const names = configs.map(({ name }) => name)
      return alter(options, names, terminal, async (client) =>
        resultOf(await setConfigs(client, options, configs, options.dryRun), () => text),
      )
    })
  const remove = ofResource(changing(config.command('delete')).description('Reset configs to their defaults.'))
    .argument('<names...>')
    .action((names: string[], options: ResourceOptions) => {
      checkResource(remove, options)
      const text = `${nameOf(options)}: deleted ${names.join(', ')}`
      // A stale cordon keeps its broker from starting, so any other must be able to delete it.
      return alter(
        options,
        names.filter((name) => name !== CORDONED),
        terminal,
        async (client) => resultOf(await deleteConfigs(client, options, names, options.dryRun), () => text),
      )
    })
}

function alter(
  options: ResourceOptions,
  names: readonly string[],
  terminal: Terminal,
  send: (client: Client) => Promise<Result>,
): Promise<void> {
  const { broker } = options
  if (!broker || !names.some((name) => name === CORDONED || STORE_CONFIG.test(name)))
    return runRemote(options, terminal, send)
  return runInCluster(options, terminal, async (cluster) => {
    if (cluster.brokerIds.includes(Number(broker))) return cluster.call(Number(broker), send)
    return {
      json: null,
      text: '',
      errors: [
        `broker ${broker} is not running: only it can check ${names.includes(CORDONED) ? 'its directories' : 'and load its stores'}`,
      ],
    }
  })
}

/** The empty id stands for the defaults of all brokers, as in Kafka. */
function nameOf({ topic, broker, group }: ResourceOptions): string {
  return topic ?? group ?? (broker || 'all brokers')
}

function ofResource(command: Command): Command {
  return command
    .addOption(new Option('-t, --topic <name>', 'the topic').conflicts('broker'))
    .addOption(new Option('-n, --broker <id>', 'the broker'))
    .addOption(new Option('-g, --group <group>', 'the group, which need not exist').conflicts(['topic', 'broker']))
}

function checkResource(command: Command, { topic, broker, group }: ResourceOptions): void {
  if (topic === undefined && broker === undefined && group === undefined) {
    command.error("error: one of '--topic <name>', '--broker <id>' and '--group <group>' must be given")
  }
}

/** Only a broker itself describes its configs. */
function describeWhereKnown(client: Client, options: DescribeOptions): Promise<Result> {
  const describe = (broker: Client) => describeConfig(broker, options)
  if (!options.broker) return describe(client)
  const id = Number(options.broker)
  return usingCluster(client, NO_TIMEOUT, (cluster) =>
    cluster.brokerIds.includes(id) ? cluster.call(id, describe) : describe(client),
  )
}

async function describeConfig(client: Client, options: DescribeOptions): Promise<Result> {
  const [result] = await configsOf(client, [options], null)
  const { resourceName, errorCode, errorMessage } = result!
  if (errorCode !== 0) return { json: null, text: '', errors: errorLines(resourceName, errorCode, errorMessage) }
  const found = withSources(result!).filter(({ source }) => options.all || source !== 'default')
  const rows = found.map(({ name, value, source, isSensitive }) => [
    name,
    isSensitive ? '(hidden)' : (value ?? ''),
    source,
  ])
  return { json: found, text: table(['NAME', 'VALUE', 'SOURCE'], rows) }
}
