// What a message tells of its sender. `verify releases` asks real nodes of each release.
import { expect, test } from 'vitest'
import { nodesLacking } from '../../../src/base/model/capabilities/cluster.ts'
import {
  GENERATION,
  handshakeTags,
  Peer,
  peerOfBroker,
  peerOfHandshake,
  peerOfRegistration,
} from '../../../src/base/model/capabilities/peer.ts'
import { CAPABILITIES, type Capability } from '../../../src/base/model/capabilities/table.ts'

const ALL = Object.keys(CAPABILITIES) as Capability[]
const supportedBy = (peer: Peer) => ALL.filter((name) => peer.supports(name))

const range = (name: string, min: number, max: number) => ({ name, minSupportedVersion: min, maxSupportedVersion: max })
const KAFKA = [range('metadata.version', 7, 33)]
const BEFORE_GENERATIONS = [range('metadata.version', 25, 33)]
const ofGeneration = (generation: number) => [...BEFORE_GENERATIONS, range(GENERATION.name, 0, generation)]

const UNTAGGED = {
  apiKeys: [],
  supportedFeatures: [{ name: 'metadata.version', minVersion: 25 }],
  conditionalAppend: false,
  unattemptedRelease: false,
  judgesConditions: false,
}

test('the handshake and the registration of this build tell every capability', () => {
  expect(supportedBy(peerOfHandshake({ ...UNTAGGED, ...handshakeTags(true) }))).toEqual(ALL)
  expect(supportedBy(peerOfRegistration(ofGeneration(GENERATION.maxVersion)))).toEqual(ALL)
})

test('a build without tables lacks only their conditions', () => {
  const peer = peerOfHandshake({ ...UNTAGGED, ...handshakeTags(false) })
  expect(ALL.filter((name) => !peer.supports(name))).toEqual(['tableConditions'])
})

test.each([
  ['Apache Kafka', { supportedFeatures: [] }],
  ['Apache Kafka', { supportedFeatures: [{ name: 'metadata.version', minVersion: 7 }], apiKeys: [{ apiKey: 78 }] }],
  ['0.1.0', {}],
  ['0.2.0', { apiKeys: [{ apiKey: 78 }] }],
  ['0.3.0', { conditionalAppend: true }],
  ['0.4.0', { conditionalAppend: true, unattemptedRelease: true }],
  ['0.5.0', { conditionalAppend: true, unattemptedRelease: true, judgesConditions: true }],
  ['0.6.0', { ...handshakeTags(true), generation: 3 }],
  ['0.1.0', { ...handshakeTags(true), generation: -7 }],
] as const)('a handshake counts as %s with %j', (software, members) => {
  expect(supportedBy(peerOfHandshake({ ...UNTAGGED, ...members }))).toEqual(supportedBy(new Peer(software)))
})

test('a later release has all that this one knows of', () => {
  expect(supportedBy(peerOfRegistration(ofGeneration(GENERATION.maxVersion + 1)))).toEqual(ALL)
})

test.each([
  [KAFKA, undefined, [false, false]],
  [BEFORE_GENERATIONS, undefined, [true, true]],
  [BEFORE_GENERATIONS, {}, [false, false]],
  [BEFORE_GENERATIONS, { slowBroker: -1 }, [true, false]],
  [ofGeneration(1), { slowBroker: -1, leaseClaims: [] }, [true, true]],
])('heartbeats tell who has the balancer and leases: %#', (features, heartbeat, expected) => {
  const peer = peerOfBroker(features, heartbeat)
  expect([peer.supports('balancer'), peer.supports('leaderLeases')]).toEqual(expected)
})

test('a cluster lacks what one of its brokers, or of the named controllers, lacks', () => {
  const brokers = [KAFKA, ofGeneration(1), ofGeneration(2)].map((features, id) => ({ id, features }))
  const controllers = new Map([7, 8].map((id) => [id, { features: BEFORE_GENERATIONS }]))
  const lacking = (name: Capability) => nodesLacking(name, { brokers: { all: () => brokers }, controllers }, [8, 9])

  expect(lacking('deletionProtection')).toEqual([
    { id: 0, role: 'Broker', software: 'Apache Kafka' },
    { id: 1, role: 'Broker', software: 'a release of millrace before 0.5.0' },
    { id: 8, role: 'Controller', software: 'a release of millrace before 0.5.0' },
  ])
  expect(lacking('zeroConnectionLimit').map(({ id }) => id)).toEqual([8])
})
