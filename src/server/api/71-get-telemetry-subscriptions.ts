// GetTelemetrySubscriptions (key 71), version 0: the metrics that a client should push (KIP-714). Runs on the
// connection's shard. As in Kafka, it needs no right.
import { getTelemetrySubscriptionsCodec } from '../../base/wire/generated/71-get-telemetry-subscriptions.ts'
import { defineShardApi } from './define-api.ts'

export const getTelemetrySubscriptions = defineShardApi(
  getTelemetrySubscriptionsCodec,
  ({ clientInstanceId }, { telemetry, peer }) => telemetry.subscription(clientInstanceId, peer()),
)
