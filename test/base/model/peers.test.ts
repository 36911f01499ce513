// What a handshake or a registration tells of its sender.
import { expect, test } from 'vitest'
import {
  GENERATION,
  HANDSHAKE_TAGS,
  isMillraceHandshake,
  nodesWithoutExtensions,
  softwareWithoutExtensions,
  whyTooOld,
  whyTooOldForClient,
} from '../../../src/base/model/peers.ts'

const range = (name: string, min: number, max: number) => ({ name, minSupportedVersion: min, maxSupportedVersion: max })
const KAFKA = [range('metadata.version', 7, 33)]
const BEFORE_GENERATIONS = [range('metadata.version', 25, 33)]
const ofGeneration = (generation: number) => [...BEFORE_GENERATIONS, range(GENERATION.name, 0, generation)]
const RETIRED = 'a release of millrace before 0.6.0'

const handshake = (oldest: number | null, apiKey = 0) => ({
  apiKeys: [{ apiKey }],
  supportedFeatures: oldest === null ? [] : [{ name: 'metadata.version', minVersion: oldest }],
})

test.each([
  ['this release', { ...handshake(25), ...HANDSHAKE_TAGS }, true, null],
  ['Apache Kafka', handshake(7), false, null],
  ['a broker without feature levels', handshake(null), false, null],
  ['a controller listener', handshake(25, 55), false, null],
  ['0.5.0', handshake(25), false, expect.stringMatching(/before 0\.6\.0.*: install 0\.6\.0 or later on it$/)],
])('the handshake of %s', (_, response, isMillrace, refusal) => {
  expect([isMillraceHandshake(response), whyTooOldForClient(response)]).toEqual([isMillrace, refusal])
})

test.each([
  ['Apache Kafka', KAFKA, 'Apache Kafka', false],
  ['a release before 0.4.0', BEFORE_GENERATIONS, RETIRED, true],
  ['0.5.0', ofGeneration(2), RETIRED, true],
  ['0.6.0', ofGeneration(3), null, false],
  ['this release', ofGeneration(GENERATION.maxVersion), null, false],
  ['a later release', ofGeneration(GENERATION.maxVersion + 1), null, false],
  ['a node that has not registered', [], null, false],
])('the registration of %s', (_, features, software, isRefused) => {
  expect(softwareWithoutExtensions(features)).toBe(software)
  expect(whyTooOld(4, features) !== null).toBe(isRefused)
})

test('a cluster lacks the extensions on its brokers, and on the named controllers, that lack them', () => {
  const brokers = [KAFKA, ofGeneration(2), ofGeneration(3)].map((features, id) => ({ id, features }))
  const controllers = new Map([7, 8].map((id) => [id, { features: KAFKA }]))
  expect(nodesWithoutExtensions({ brokers: { all: () => brokers }, controllers }, [8, 9])).toEqual([
    { id: 0, role: 'Broker', software: 'Apache Kafka' },
    { id: 1, role: 'Broker', software: RETIRED },
    { id: 8, role: 'Controller', software: 'Apache Kafka' },
  ])
})
