// The cluster's secret from which unknown SCRAM users get their salts, and dead letters their seals. Pure.
//
// Such a salt must be the same on every node and after every restart, as a real one is. The key is a config of a broker
// that cannot exist. So Apache Kafka and earlier releases keep it, no request describes it, and dumps hide it.
import type { ConfigRecord } from '../../base/wire/generated/metadata-records.ts'
import type { ImageView } from './image.ts'
import { TEXT, TypedState } from './typed-state.ts'

const DECOY_KEY = new TypedState({ name: 'millrace.scram.decoy.key', key: {}, value: TEXT })

export function decoyKeyOf(image: Pick<ImageView, 'configs'>): string | undefined {
  return DECOY_KEY.get(image, {}) ?? undefined
}

export function decoyKeyRecord(value: string): ConfigRecord {
  return DECOY_KEY.record({}, value)
}
