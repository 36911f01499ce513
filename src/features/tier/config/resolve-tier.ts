// Resolves `millrace.tier.url` and the settings beside it into the description of a store. Pure.
import { fileURLToPath } from 'node:url'
import type { Resolution } from '../../../base/config/config-feature.ts'
import type { ValuesOf } from '../../../base/config/values.ts'
import type { OWN_TIER_DEFINITIONS } from './tier-definitions.ts'

export interface S3Settings {
  readonly kind: 's3'
  readonly bucket: string
  /** It is empty, or ends with a slash. */
  readonly prefix: string
  readonly region: string
  readonly endpoint: string | null
  readonly keys: { readonly accessKeyId: string; readonly secretAccessKey: string } | null
}

export type StoreSettings =
  | S3Settings
  | { readonly kind: 'memory' }
  | { readonly kind: 'directory'; readonly path: string; readonly isCreated: boolean }

const SECRET_LENGTH_MIN = 16
const SWITCH = 'remote.log.storage.system.enable'

export type TierValues = ValuesOf<typeof OWN_TIER_DEFINITIONS> & { readonly [SWITCH]: boolean }
type Report = Resolution<TierValues>['report']

export function resolveTier(values: TierValues, report: Report): StoreSettings | null {
  if ((values['millrace.state.secret']?.trim().length ?? SECRET_LENGTH_MIN) < SECRET_LENGTH_MIN)
    report.problem('millrace.state.secret', `has fewer than ${SECRET_LENGTH_MIN} characters`)
  const url = values['millrace.tier.url']
  if (!url) {
    if (values[SWITCH])
      report.problem(SWITCH, "needs millrace.tier.url: millrace cannot read the remote tier of Kafka's plugins")
    return null
  }
  if (report.isGiven(SWITCH) && !values[SWITCH]) report.problem(SWITCH, 'contradicts millrace.tier.url')
  const [, bucket, path = ''] = /^s3:\/\/(\w[\w.-]*)((?:\/\w[\w.=-]*)*)\/?$/i.exec(url) ?? []
  if (bucket !== undefined) return { kind: 's3', bucket, prefix: `${path}/`.slice(1), ...resolveAccess(values, report) }
  const directory = directoryOf(url)
  if (directory !== null) return { kind: 'directory', path: directory, isCreated: false }
  report.problem(
    'millrace.tier.url',
    'is neither file:///path nor s3://bucket/prefix, with letters, digits and ._-=/ in the prefix',
  )
  return null
}

function directoryOf(url: string): string | null {
  try {
    return /^file:\/[^?#]+$/i.test(url) ? fileURLToPath(url).replace(/(?<=.)\/+$/, '') : null
  } catch {
    return null
  }
}

function resolveAccess(values: TierValues, report: Report): Pick<S3Settings, 'region' | 'endpoint' | 'keys'> {
  const id = 'millrace.tier.s3.access.key.id'
  const secret = 'millrace.tier.s3.secret.access.key'
  const accessKeyId = values[id]
  const secretAccessKey = values[secret]?.trim()
  const region = values['millrace.tier.s3.region'].toLowerCase()
  const endpoint = values['millrace.tier.s3.endpoint'] || null
  if (accessKeyId && !secretAccessKey) report.problem(id, `needs ${secret}`)
  if (secretAccessKey && !accessKeyId) report.problem(secret, `needs ${id}`)
  if (!/^[\w-]+$/.test(region)) report.problem('millrace.tier.s3.region', 'is not a region, such as eu-west-1')
  if (endpoint !== null && !(/^https?:\/\/[^/@?#]+\/?$/i.test(endpoint) && URL.canParse(endpoint)))
    report.problem('millrace.tier.s3.endpoint', 'is not https://host:port or http://host:port')
  return { region, endpoint, keys: accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey } : null }
}
