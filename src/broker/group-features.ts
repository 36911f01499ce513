// Handles a cluster that has enabled kinds of groups that millrace does not serve: share groups. Pure.
import { GROUP_FEATURES, isKafkaRegistration, namesFeature } from '../controller/features.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { BrokerFeature } from '../wire/generated/metadata-records.ts'

/**
 * Earlier releases registered with these features. An upgraded broker keeps those that are enabled, because controllers that
 * are not upgraded yet would otherwise reject its registration.
 */
export function inheritedFeatures({ brokers, features }: MetadataImage, brokerId: number): BrokerFeature[] {
  const before = brokers.get(brokerId)?.features ?? []
  if (isKafkaRegistration(before)) return []
  return before.filter(({ name }) => GROUP_FEATURES.includes(name) && features.has(name))
}

/** Names the features that are enabled and not in `registered`, and says how to downgrade them. Null if there is none. */
export function groupFeaturesAdvice({ features }: MetadataImage, registered: readonly BrokerFeature[]): string | null {
  const names = GROUP_FEATURES.filter((name) => features.has(name) && !namesFeature(registered, name))
  if (names.length === 0) return null
  const levels = names.map((name) => `${name}=${features.get(name)}`).join(', ')
  const options = names.map((name) => `--feature ${name}=0`).join(' ')
  return `the cluster has ${levels}, and millrace does not serve such groups. Switch them off: kafka-features.sh downgrade ${options}`
}
