// Warns about metadata that has no effect here, and about dynamic broker configs that override the broker's file.
// Kafka's tools wrote both. Metadata that must not be ignored has already stopped the node: see
// cluster/metadata/protections.ts.
//
// Owner: the control thread.
import { changeableDefaults } from '../../base/config/changeable-defaults.ts'
import { PROTECTED_DEFAULT } from '../../base/config/protection/deletion-protection.ts'
import { listenerOfStoreSetting } from '../../base/config/security/stored-stores.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { Log } from '../../base/observe/log.ts'
import { kindOfKept } from '../../base/wire/metadata-record.ts'
import { RESOURCE_BROKER } from '../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { metadataNotices } from '../../cluster/metadata/notices.ts'
import { type JudgedSettings, storedSettingsOf } from '../../cluster/metadata/protections.ts'
import { storedTopicDefault } from '../../cluster/metadata/topic-defaults.ts'

type WarnedSettings = JudgedSettings & Pick<Settings, 'process.roles' | typeof PROTECTED_DEFAULT>

/** `path` is the directory in which the metadata log was found. */
export function warnOfMetadataElsewhere({ 'metadata.log.dir': configured }: Settings, path: string, log: Log): void {
  if (configured === null || configured === path) return
  log.warn(`metadata.log.dir=${configured} has no effect: the metadata log is in ${path}, and stays in use`)
}

/** Returns a function that logs the warnings which have become true since its last call. */
export function storedSettingsWarner(settings: WarnedSettings, image: MetadataImage, log: Log): () => void {
  let logged: readonly string[] = []
  return () => {
    const warnings = [...warningsOf(settings, image)]
    for (const warning of warnings) if (!logged.includes(warning)) log.warn(warning)
    logged = warnings
  }
}

function* warningsOf(settings: WarnedSettings, image: MetadataImage): Generator<string> {
  const { given, security, 'node.id': nodeId } = settings
  const isBrokerOnly = settings.cluster !== null && !settings['process.roles'].includes('controller')
  if (isBrokerOnly && settings[PROTECTED_DEFAULT] && !image.configs.of(RESOURCE_BROKER, '')?.has(PROTECTED_DEFAULT))
    yield `${PROTECTED_DEFAULT}=true has no effect on a node that is no controller: set it there, or for all brokers`
  const kinds = new Set(image.kept.map(kindOfKept))
  if (kinds.size > 0) yield `the metadata has ${[...kinds].join(', ')}: they are kept, but have no effect`
  if (security.authorizer === null && image.security.acls.count > 0) {
    yield 'the metadata has ACLs: they are kept, but have no effect without an authorizer'
  }
  yield* metadataNotices(image)
  const ignored: string[] = []
  for (const name of storedSettingsOf(image, nodeId).keys()) {
    const listener = listenerOfStoreSetting(name)?.toUpperCase()
    const isOwn = image.configs.of(RESOURCE_BROKER, `${nodeId}`)?.has(name)
    if (listener !== undefined && isOwn && (listener === 'HTTP' ? security.http : security.listeners[listener]?.tls))
      continue
    const value = storedTopicDefault(image.configs, nodeId, name)?.value
    if (value === undefined) ignored.push(changeableDefaults.has(name) ? `an invalid ${name}` : name)
    else if (given[name] !== undefined && given[name] !== value) {
      yield `${name}=${given[name]} has no effect: the metadata has ${value}, which overrides it`
    }
  }
  if (ignored.length > 0) yield `the metadata has ${ignored.join(', ')} of this broker: they have no effect`
}
