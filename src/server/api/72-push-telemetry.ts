// PushTelemetry (key 72), version 0: takes the metrics of a client (KIP-714). Runs on the connection's shard. As in
// Kafka, it needs no right: only what a subscription asks for is kept.
import { pushTelemetryCodec } from '../../base/wire/generated/72-push-telemetry.ts'
import { defineShardApi } from './define-api.ts'

export const pushTelemetry = defineShardApi(pushTelemetryCodec, (request, { telemetry, peer }) => ({
  errorCode: telemetry.push(request, peer()),
}))
