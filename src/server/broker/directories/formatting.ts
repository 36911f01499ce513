// Turns the options of `millrace format` into a cluster's id, initial voters, feature levels and SCRAM credentials.
import { join } from 'node:path'
import { formatAddress } from '../../../base/config/listeners.ts'
import { loadSettings, type Settings, type SettingsSources } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import { realEnv } from '../../../base/lib/real-env.ts'
import { isReserved } from '../../../base/model/directory-ids.ts'
import { ELR_FEATURE } from '../../../base/model/ids.ts'
import { isUuid, randomUuid } from '../../../base/model/uuid.ts'
import { loadNative } from '../../../base/native/load.ts'
import { parseScramCredential } from '../../../base/sasl/scram-credentials.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import {
  GROUP_FEATURES,
  KRAFT_FEATURE,
  METADATA_VERSION,
  registeredFeatures,
  SHARE_ARCHIVING_VERSION,
  SHARE_FEATURE,
  TRANSACTION_FEATURE,
  TRANSACTION_VERSION,
} from '../../../cluster/controller/feature-levels.ts'
import { knownReleases, levelOfRelease } from '../../../cluster/controller/releases.ts'
import type { Endpoint, Voter } from '../../../cluster/raft/machine/replicas.ts'
import {
  type FormattedDirectory,
  type Formatting,
  formatDirectories,
} from '../../../cluster/raft/store/format-directories.ts'
import { META_PROPERTIES, readLogDirectory } from '../../../cluster/raft/store/log-directory.ts'
import { locateMetadata } from '../../../cluster/raft/store/metadata-location.ts'
import { type FoundCluster, findCluster } from '../new-cluster.ts'

export interface FormattingOptions {
  /** Without it, the node takes the id of its controllers, or a random one if the cluster is new. */
  readonly clusterId?: string
  readonly standalone?: boolean
  readonly standaloneIfNew?: boolean
  readonly initialControllers?: string | false
  readonly releaseVersion?: string
  readonly feature?: readonly string[]
  readonly addScram?: readonly string[]
  readonly ignoreFormatted?: boolean
}

const METADATA = 'metadata.version'

type RandomBytes = (count: number) => Uint8Array
type Plan = Omit<Formatting, 'clusterId'>

/** Returns no directory if the start needs no formatting. Throws, with the reason, if nothing could be written. */
export async function formatNode(
  sources: SettingsSources,
  options: FormattingOptions,
): Promise<readonly FormattedDirectory[]> {
  const { settings } = loadSettings(sources)
  const env = realEnv()
  const { disk } = env
  const path = await locateMetadata(disk, settings['log.dirs'], settings['metadata.log.dir'])
  // A start can tell a new disk from a missing one, and mends a damaged identity, so it does all that it can itself.
  if (options.clusterId === undefined && options.ignoreFormatted) {
    if ((await disk.exists(join(path, META_PROPERTIES))) || (formatsItself(settings) && !hasFirstRecords(options)))
      return []
  }
  const { standaloneIfNew = false, standalone = standaloneIfNew } = options
  // The options are validated before any other node is asked.
  const plan = formattingOf({ ...options, standalone }, settings, (count) => env.random.bytes(count))
  const stored = (await disk.exists(path)) ? await readLogDirectory(disk, path) : null
  // A node that has its metadata asks nobody, so that it can restart while the others are down.
  const { clusterId, isNew } =
    stored === null
      ? await clusterOf(options, plan, settings, env)
      : { clusterId: options.clusterId ?? stored.clusterId, isNew: false }
  const voters = standaloneIfNew && !isNew ? null : plan.voters
  return formatDirectories(env, loadNative().crc32c, { ...plan, clusterId, voters })
}

function formatsItself({ cluster }: Settings): boolean {
  return cluster === null || cluster.isSoleController
}

function hasFirstRecords({ releaseVersion, feature = [], addScram = [] }: FormattingOptions): boolean {
  return releaseVersion !== undefined || feature.length + addScram.length > 0
}

/** The founder is the first voter with the lowest id. */
async function clusterOf(options: FormattingOptions, plan: Plan, settings: Settings, env: Env): Promise<FoundCluster> {
  const { clusterId, standalone = false, standaloneIfNew: asksIfNew = false } = options
  if (formatsItself(settings) || standalone || (clusterId !== undefined && !asksIfNew))
    return { clusterId: clusterId ?? randomUuid(env.random.bytes), isNew: true }

  const { voters, bootstrap } = settings.cluster!
  const first = plan.voters?.map(({ id, endpoints }) => ({ ...endpoints[0]!, id })) ?? voters
  const isFounder = first.length > 0 && Math.min(...first.map(({ id }) => id)) === plan.nodeId
  const self = settings['process.roles'].includes('controller') ? formatAddress(controllerEndpoint(settings)) : null
  const others =
    first.length > 0 && !asksIfNew
      ? first.filter(({ id }) => id !== plan.nodeId)
      : bootstrap.filter((server) => formatAddress(server) !== self)
  return findCluster(settings, { others, clusterId, isFounder, asksIfNew }, env)
}

function formattingOf(options: FormattingOptions, settings: Settings, random: RandomBytes): Plan {
  const voters = votersOf(options, settings, random)
  return {
    nodeId: settings['node.id'],
    paths: settings['log.dirs'],
    metadataLogDir: settings['metadata.log.dir'],
    records: [...featureRecords(options, voters !== null), ...scramRecords(random, options.addScram)],
    voters,
    keepsFormatted: options.ignoreFormatted ?? false,
  }
}

/** Returns null if the quorum is static, or if the node joins an existing quorum. */
function votersOf(
  { standalone, initialControllers }: FormattingOptions,
  settings: Settings,
  random: RandomBytes,
): readonly Voter[] | null {
  const isController = settings['process.roles'].includes('controller')
  const hasStatic = (settings.cluster?.voters.length ?? 0) > 0
  const isSole = settings.cluster?.isSoleController ?? false
  if (standalone || typeof initialControllers === 'string') {
    if (hasStatic && !isSole) {
      throw new Error(
        'controller.quorum.voters defines a static quorum: use controller.quorum.bootstrap.servers instead',
      )
    }
    if (!standalone) return parseVoters(initialControllers as string, settings)
    if (!isController) throw new Error('--standalone requires controller in process.roles')
    return [soleVoter(settings, random)]
  }
  // A single node needs no record of voters.
  if (initialControllers === false || hasStatic || !isController || settings.cluster === null) return null
  if (isSole) return [soleVoter(settings, random)]
  throw new Error(
    'the initial controllers are not specified: give --standalone, --initial-controllers or --no-initial-controllers, or set ' +
      'controller.quorum.voters',
  )
}

function soleVoter(settings: Settings, random: RandomBytes): Voter {
  return { id: settings['node.id'], directoryId: randomUuid(random), endpoints: [controllerEndpoint(settings)] }
}

/** Returns the endpoint at which other nodes reach this node's controller. */
export function controllerEndpoint(settings: Settings): Endpoint {
  const name = listenerName(settings)
  const listener = [...settings['advertised.listeners'], ...settings.listeners].find((each) => each.name === name)
  if (listener === undefined) throw new Error('none of the listeners is in controller.listener.names')
  const host =
    listener.host === '' || listener.host === '0.0.0.0' || listener.host === '::' ? 'localhost' : listener.host
  return { name, host, port: listener.port }
}

function listenerName(settings: Settings): string {
  return settings['controller.listener.names'][0] ?? 'CONTROLLER'
}

function parseVoters(text: string, settings: Settings): readonly Voter[] {
  const name = listenerName(settings)
  const voters = text
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '')
    .map((each): Voter => {
      const [, id, bracketed, plain, port, directoryId = ''] =
        /^(\d{1,10})@(?:\[([0-9A-Fa-f:.]+)\]|([^\s:@]+)):(\d{1,5}):([\w-]+)$/.exec(each) ?? []
      const isVoter = id !== undefined && Number(id) < 2 ** 31 && Number(port) >= 1 && Number(port) <= 65_535
      if (!isVoter || !isUuid(directoryId) || isReserved(directoryId)) {
        throw new Error(
          `--initial-controllers: ${each} is not id@host:port:directory, with a directory id of 22 characters`,
        )
      }
      return { id: Number(id), directoryId, endpoints: [{ name, host: (bracketed ?? plain)!, port: Number(port) }] }
    })
  if (voters.length === 0) throw new Error('--initial-controllers is empty')
  if (new Set(voters.map(({ id }) => id)).size < voters.length) {
    throw new Error('--initial-controllers names a node twice')
  }
  return voters
}

/** A feature at level 0 needs no record. */
function featureRecords(
  { releaseVersion, feature = [] }: FormattingOptions,
  hasDynamicVoters: boolean,
): readonly AnyMetadataRecord[] {
  const levels = new Map(feature.map(parseFeature))
  if (levels.size < feature.length) throw new Error('--feature names a feature twice')
  if (releaseVersion !== undefined) {
    const level = levelOfRelease(releaseVersion)
    if (level === undefined) throw new Error(`--release-version ${releaseVersion} is not one of ${knownReleases()}`)
    if (levels.has(METADATA)) throw new Error(`--release-version and --feature ${METADATA} conflict: give only one`)
    levels.set(METADATA, level)
  }
  const kraft = levels.get(KRAFT_FEATURE) ?? (hasDynamicVoters ? 1 : 0)
  if (kraft > 0 !== hasDynamicVoters) {
    throw new Error(
      hasDynamicVoters
        ? `${KRAFT_FEATURE} must be 1 with --standalone or --initial-controllers`
        : `${KRAFT_FEATURE} can only be 1 with --standalone or --initial-controllers`,
    )
  }
  levels.delete(KRAFT_FEATURE)
  const first = levels.get(METADATA) ?? METADATA_VERSION
  levels.delete(METADATA)
  if (!levels.has(TRANSACTION_FEATURE)) levels.set(TRANSACTION_FEATURE, TRANSACTION_VERSION)
  if (!levels.has(SHARE_FEATURE) && first >= levelOfRelease('4.4-IV0')!)
    levels.set(SHARE_FEATURE, SHARE_ARCHIVING_VERSION)
  for (const name of [ELR_FEATURE, ...GROUP_FEATURES]) if (!levels.has(name)) levels.set(name, 1)
  const others = [...levels].filter(([, level]) => level > 0).sort(([a], [b]) => (a < b ? -1 : 1))
  return [[METADATA, first] as const, ...others].map(([name, featureLevel]) => ({
    type: 'FeatureLevelRecord',
    name,
    featureLevel,
  }))
}

function parseFeature(text: string): readonly [name: string, level: number] {
  const [, name = '', level] = /^\s*([\w.]+)\s*=\s*(\d{1,5})\s*$/.exec(text) ?? []
  const known = registeredFeatures.find((each) => each.name === name)
  if (level === undefined) throw new Error(`--feature ${text} is not name=level`)
  if (known === undefined) {
    throw new Error(`--feature ${name} is not one of ${registeredFeatures.map((each) => each.name).join(', ')}`)
  }
  if (Number(level) < known.minVersion || Number(level) > known.maxVersion) {
    throw new Error(`--feature ${name} must be ${known.minVersion} to ${known.maxVersion}, not ${level}`)
  }
  return [name, Number(level)]
}

function scramRecords(random: RandomBytes, texts: readonly string[] = []): readonly AnyMetadataRecord[] {
  return texts.map((text, index) => {
    try {
      return parseScramCredential(text, random)
    } catch (error) {
      // The text contains a password, so it stays out of the message.
      throw new Error(`--add-scram, number ${index + 1}: ${(error as Error).message}`)
    }
  })
}
