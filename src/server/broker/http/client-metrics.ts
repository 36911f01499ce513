// The metrics that clients have pushed (KIP-714). Their names and attributes are the clients' text, so they are labels.
// Pure.
import { counter, type Family, gauge, type Sample } from '../../../base/observe/prometheus.ts'
import type { ClientMetrics } from '../../../services/telemetry/client-telemetry.ts'

/** A connection may have moved, so that two shards have the same series. */
export function clientMetrics(ofShards: readonly ClientMetrics[]): Family[] {
  const gauges = new Map<string, Sample>()
  const sums = new Map<string, Sample>()
  for (const { name, attributes, clientId, instanceId, value, isDelta } of ofShards.flatMap(({ series }) => series)) {
    const labels = { name, attributes, client_id: clientId, client_instance_id: instanceId }
    const key = JSON.stringify(labels)
    if (isDelta) sums.set(key, { labels, value: value + (sums.get(key)?.value ?? 0) })
    else gauges.set(key, { labels, value })
  }
  const dropped = ofShards.reduce((sum, each) => sum + each.dropped, 0)
  return [
    gauge('client_metric', 'The last value of a gauge that a client has pushed to this broker.', [...gauges.values()]),
    counter('client_metric_total', 'The sum of the deltas of a counter that a client has pushed to this broker.', [
      ...sums.values(),
    ]),
    counter('client_metrics_dropped_total', 'Values from clients beyond the limit of series.', [{ value: dropped }]),
  ]
}
