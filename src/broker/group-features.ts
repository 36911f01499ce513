// A broker in a cluster that has switched on kinds of groups which millrace does not serve: KIP-848, share and streams groups. Pure.
import { GROUP_FEATURES, isKafkaRegistration, namesFeature } from '../controller/features.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { BrokerFeature } from '../wire/generated/metadata-records.ts'

/**
 * Earlier releases registered for these features. A broker that is upgraded keeps those that are switched on, for controllers that are not
 * upgraded would refuse it otherwise.
 */
export function inheritedFeatures({ brokers, features }: MetadataImage, brokerId: number): BrokerFeature[] {
  const before = brokers.get(brokerId)?.features ?? []
  if (isKafkaRegistration(before)) return []
  return before.filter(({ name }) => GROUP_FEATURES.includes(name) && features.has(name))
}

/** Names the features that are switched on and not in `registered`, and says how to lower them. Null if there is none. */
export function groupFeaturesAdvice({ features }: MetadataImage, registered: readonly BrokerFeature[]): string | null {
  const names = GROUP_FEATURES.filter((name) => features.has(name) && !namesFeature(registered, name))
  if (names.length === 0) return null
  const levels = names.map((name) => `${name}=${features.get(name)}`).join(', ')
  const options = names.map((name) => `--feature ${name}=0`).join(' ')
  return `the cluster has ${levels}, and millrace does not serve such groups. Switch them off: kafka-features.sh downgrade ${options}`
}
