import { expect, test } from 'vitest'
import { requireReachable } from '../../../src/server/broker/lifecycle/cluster-membership.ts'
import { brokerRecord } from '../../cluster/metadata/records.ts'
import { imageOf } from '../api/harness.ts'

const at = (host: string) => [{ name: 'PLAINTEXT', host, port: 9092, securityProtocol: 0 }]

test('a loopback address beside a broker on another host is rejected, and the error names the setting', () => {
  const image = (host: string, fenced = false) => imageOf(brokerRecord(1, { endPoints: at(host), fenced }))
  const join = (host: string, others: ReturnType<typeof image>) => () =>
    requireReachable({ brokerId: 2, listeners: at(host) }, 'PLAINTEXT', others)
  expect(join('127.0.0.1', image('10.0.0.1'))).toThrow(
    /^broker 1 is on 10\.0\.0\.1, and could not reach this one at 127\.0\.0\.1: set advertised\.listeners/,
  )
  expect(join('10.0.0.2', image('10.0.0.1'))).not.toThrow()
  expect(join('127.0.0.1', image('localhost'))).not.toThrow()
  // A fenced broker does not count, because it may never come back.
  expect(join('127.0.0.1', image('10.0.0.1', true))).not.toThrow()
})
