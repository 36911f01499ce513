// The telemetry of clients (KIP-714), without sockets. test/verify/telemetry.ts has a real client.
import { expect, test } from 'vitest'
import { compress } from '../../../src/base/compression/codecs.ts'
import { subscriptionOf } from '../../../src/base/config/metric-subscriptions.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { RESOURCE_CLIENT_METRICS } from '../../../src/cluster/metadata/configs.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { ClientTelemetry } from '../../../src/services/telemetry/client-telemetry.ts'
import { Random } from '../../kit/random.ts'

const ID = 'instanceAAAAAAAAAAAAAA'
const PEER = {
  client_id: 'till-1',
  client_software_name: 'librdkafka',
  client_software_version: '2.15',
  client_source_address: '10.0.0.1',
  client_source_port: '4711',
}

const varint = (value: number): number[] => (value < 128 ? [value] : [(value % 128) | 128, ...varint(value >>> 7)])
const sized = (number: number, ...parts: (Uint8Array | string)[]) => {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)))
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(body.length)]), body])
}

function metric(name: string, value: number, isDelta = false): Buffer {
  const point = sized(
    1,
    Buffer.of(4 * 8 + 1),
    new Uint8Array(Float64Array.of(value).buffer),
    sized(7, sized(1, 'node'), sized(2, sized(1, '1'))),
  )
  return sized(2, sized(1, name), isDelta ? sized(7, point, Buffer.of(2 * 8, 1)) : sized(5, point))
}

const dataOf = (...metrics: Buffer[]) => sized(1, sized(2, Buffer.concat(metrics)))

function stage(
  subscriptions: Record<string, Record<string, string>> = { all: { metrics: 'org.', 'interval.ms': '1000' } },
) {
  const image = new MetadataImage()
  const clock = { nowMs: 0 }
  const subscribe = (resourceName: string, configs: Record<string, string>) => {
    const records = Object.entries(configs).map(
      ([name, value]) =>
        ({ type: 'ConfigRecord', resourceType: RESOURCE_CLIENT_METRICS, resourceName, name, value }) as const,
    )
    image.apply({ offset: image.offset + 10, epoch: 1, records })
  }
  for (const [name, configs] of Object.entries(subscriptions)) subscribe(name, configs)
  const telemetry = new ClientTelemetry({ image, nowMs: () => clock.nowMs, newId: () => ID, bytesMax: 1 << 20 })
  const push = (metrics: Uint8Array, fields = {}, clientInstanceId = ID) => {
    const { subscriptionId } = telemetry.subscription(clientInstanceId, PEER)
    return telemetry.push(
      { clientInstanceId, subscriptionId, terminating: false, compressionType: 0, metrics, ...fields },
      PEER,
    )
  }
  const values = () => telemetry.report().series.map(({ name, attributes, value }) => `${name} ${attributes} ${value}`)
  return { telemetry, clock, subscribe, push, values }
}

test('matching subscriptions add up, and the shortest interval wins', () => {
  const { telemetry } = stage({
    tills: { metrics: 'b,a', match: 'client_id=till-.*,client_software_name=librdkafka' },
    all: { metrics: 'c', 'interval.ms': '2000' },
    others: { metrics: '*', 'interval.ms': '100', match: 'client_id=till' },
  })
  expect(telemetry.subscription(ZERO_UUID, PEER)).toMatchObject({
    clientInstanceId: ID,
    requestedMetrics: ['a', 'b', 'c'],
    pushIntervalMs: 2000,
  })
})

test.each([
  { metric: 'a' },
  { 'interval.ms': '99' },
  { 'interval.ms': 'soon' },
  { match: 'host=a' },
  { match: 'client_id=(' },
  { match: 'client_id' },
])('%j is no subscription', (configs) =>
  expect(subscriptionOf(new Map(Object.entries(configs) as [string, string][]))).toBeTypeOf('string'),
)

test.each([0, 1, 2, 3, 4])(
  'with codec %i gauges are replaced, deltas add up, and what nobody asked for is not kept',
  (compressionType) => {
    const { push, values, clock } = stage()
    for (const value of [3, 4]) {
      const data = dataOf(metric('org.lag', value), metric('org.sent', value, true), metric('other', value))
      expect(push(compressionType === 0 ? data : compress(compressionType, data), { compressionType })).toBe(0)
      clock.nowMs += 1000
    }
    expect(values()).toEqual(['org.lag node=1 4', 'org.sent node=1 7'])
    clock.nowMs += 60_000
    expect(values()).toEqual([])
  },
)

test('a push must have its subscription and its time, unless it is the last', () => {
  const { telemetry, push, subscribe } = stage()
  const { subscriptionId } = telemetry.subscription(ID, PEER)
  expect([push(dataOf()), push(dataOf())]).toEqual([0, ErrorCode.ThrottlingQuotaExceeded])
  subscribe('more', { metrics: 'x' })
  expect([push(dataOf(), { subscriptionId }), push(dataOf())]).toEqual([ErrorCode.UnknownSubscriptionId, 0])
  expect([push(dataOf(), { terminating: true }), push(dataOf())]).toEqual([0, ErrorCode.InvalidRequest])
})

test('metrics that decompress beyond the limit are too large, and not invalid', () => {
  expect(stage().push(compress(1, new Uint8Array(2 << 20)), { compressionType: 1 })).toBe(ErrorCode.TelemetryTooLarge)
  expect(stage().push(Buffer.from('no gzip'), { compressionType: 1 })).toBe(ErrorCode.InvalidRecord)
  expect(stage().push(dataOf(), { compressionType: 9 })).toBe(ErrorCode.UnsupportedCompressionType)
})

test('series and instances are bounded, and nothing is kept without a subscription', () => {
  const { telemetry, push } = stage()
  push(dataOf(...Array.from({ length: 10_005 }, (_, i) => metric(`org.${i}`, 1))))
  for (let i = 0; i < 2009; i++) push(dataOf(), {}, `${i}`.padEnd(22, 'B'))
  expect([telemetry.report().series.length, telemetry.report().dropped]).toEqual([10_000, 15])
  const unsubscribed = stage({})
  expect([unsubscribed.push(dataOf(metric('org.lag', 1))), unsubscribed.values()]).toEqual([0, []])
})

test('damaged metrics are taken or called invalid', () => {
  const errors = new Set<number>()
  for (let seed = 1; seed <= 2000; seed++) {
    const random = new Random(seed)
    const data = dataOf(metric('org.lag', 1), metric('org.sent', 2, true))
    for (let i = random.below(3); i >= 0; i--) data[random.below(data.length)] = random.below(256)
    errors.add(stage().push(data))
  }
  expect([...errors].sort()).toEqual([0, ErrorCode.InvalidRecord])
})
