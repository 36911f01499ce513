// `millrace feature`: shows and updates the cluster's feature levels (KIP-584), like Apache Kafka's `kafka-features`.

import { type Command, InvalidArgumentError } from 'commander'
import { SOFTWARE } from '../../base/model/protocol-values.ts'
import { apiVersionsApi } from '../../base/wire/generated/18-api-versions.ts'
import { updateFeaturesApi } from '../../base/wire/generated/57-update-features.ts'
import { errorLines } from '../../client/admin/errors.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import { changing, type RemoteOptions, type Result, remote, runRemote } from './remote.ts'
import { table } from './table.ts'
import type { Terminal } from './terminal.ts'

/** The upgrade types of UpdateFeatures. */
const UPGRADE = 1
const SAFE_DOWNGRADE = 2
const TIMEOUT_MS = 30_000
/** A level is an int16. */
const LEVEL_MAX = 32_767

interface Level {
  readonly name: string
  readonly level: number
}

interface SetOptions extends RemoteOptions {
  readonly downgrade?: boolean
}

export function addFeatureCommands(parent: Command, terminal: Terminal): void {
  const feature = parent.command('feature').description('Show and change the feature levels of a cluster.')
  remote(feature.command('list').description('List the finalized and the supported levels of each feature.')).action(
    (options: RemoteOptions) => runRemote(options, terminal, listFeatures),
  )
  changing(feature.command('set').description('Upgrade or downgrade features of a running cluster, atomically.'))
    .argument('<name=level...>', 'the levels to set', collectLevel)
    .option('--downgrade', 'allow lower levels (a safe downgrade)')
    .action((levels: Level[], options: SetOptions) =>
      runRemote(options, terminal, (client) => setFeatures(client, levels, options)),
    )
}

function collectLevel(text: string, earlier: readonly Level[] = []): Level[] {
  const [, name, level] = /^([\w.]+)=(\d+)$/.exec(text) ?? []
  if (name === undefined || Number(level) > LEVEL_MAX) throw new InvalidArgumentError('It is not name=level.')
  if (earlier.some((each) => each.name === name)) throw new InvalidArgumentError('It names a feature twice.')
  return [...earlier, { name, level: Number(level) }]
}

async function listFeatures(client: Client): Promise<Result> {
  const { errorCode, supportedFeatures, finalizedFeatures } = await client.request(apiVersionsApi, SOFTWARE)
  throwIfError(errorCode, null)
  const features = supportedFeatures
    .map(({ name, minVersion: min, maxVersion: max }) => {
      const level = finalizedFeatures.find((each) => each.name === name)?.maxVersionLevel ?? 0
      return { name, level, min, max }
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  const rows = features.map(({ name, level, min, max }) => [name, `${level}`, `${min}-${max}`])
  return { json: features, text: table(['FEATURE', 'LEVEL', 'SUPPORTED'], rows) }
}

async function setFeatures(
  client: Client,
  levels: readonly Level[],
  { downgrade = false, dryRun = false }: SetOptions,
): Promise<Result> {
  const featureUpdates = levels.map(({ name, level }) => ({
    feature: name,
    maxVersionLevel: level,
    allowDowngrade: downgrade,
    upgradeType: downgrade ? SAFE_DOWNGRADE : UPGRADE,
  }))
  const request = { timeoutMs: TIMEOUT_MS, featureUpdates, validateOnly: dryRun }
  const { errorCode, errorMessage, results } = await client.request(updateFeaturesApi, request)
  throwIfError(errorCode, errorMessage)
  const errors = results.flatMap((each) => errorLines(each.feature, each.errorCode, each.errorMessage))
  if (errors.length > 0) return { json: null, text: '', errors }
  return { json: { set: levels }, text: `set ${levels.map(({ name, level }) => `${name}=${level}`).join(', ')}` }
}
