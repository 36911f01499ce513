// The cluster's secret from which unknown SCRAM users get their salts. Pure.
//
// Such a salt must be the same on every node and after every restart, as a real one is. The key is a config of a broker
// that cannot exist. So Apache Kafka and earlier releases keep it, no request describes it, and dumps hide it.
import type { ConfigRecord } from '../../base/wire/generated/metadata-records.ts'
import { HIDDEN_BROKER, hiddenRecord, RESOURCE_BROKER } from './configs.ts'
import type { MetadataImage } from './image.ts'

const NAME = 'millrace.scram.decoy.key'

export function decoyKeyOf({ configs }: Pick<MetadataImage, 'configs'>): string | undefined {
  return configs.of(RESOURCE_BROKER, HIDDEN_BROKER)?.get(NAME)
}

export function decoyKeyRecord(value: string): ConfigRecord {
  return hiddenRecord(NAME, value)
}
