// The table of docs/cluster.md that says what a cluster of several releases refuses.
import { CAPABILITIES, type CapabilityRow } from '../../src/base/model/capabilities/table.ts'
import { table } from './markdown.ts'

export function capabilityTables(): Record<string, string> {
  const rows = Object.values<CapabilityRow>(CAPABILITIES).flatMap(({ since, isInKafka, holder, refused }) =>
    refused === undefined ? [] : [[isInKafka ? `${since}, or Kafka` : since, holder, refused]],
  )
  return { capabilities: table(['Needs', 'On', 'Refused without it'], rows.reverse()) }
}
