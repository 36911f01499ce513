// Is the table of capabilities true? A running node must count as its release, and the release's source must have
// exactly those private tags and calls whose capabilities the table gives it.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Peer } from '../../../src/base/model/capabilities/peer.ts'
import { CAPABILITIES, type Capability, type Release } from '../../../src/base/model/capabilities/table.ts'
import { Client } from '../../../src/client/client.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { startKafka } from '../../kit/kafka-process.ts'
import { EXTENSIONS } from '../../tidy/extensions.ts'
import { privateTags } from '../../tidy/private-protocol.ts'
import type { Files } from '../../tidy/source-files.ts'
import { type Report, ROOT } from '../lib/verify.ts'

const NAMES = Object.keys(CAPABILITIES) as Capability[]

export async function checkCapabilities(release: string, version: Release, directory: string, report: Report) {
  const peer = new Peer(version)
  const broker = await startBroker({ directory, release })
  await checkHandshake(broker.port, peer, version, report)
  await broker.stop()

  const sources = sourcesOf(release)
  const tags = new Set(privateTags(sources).map(({ path }) => path))
  const text = [...sources.values()].join('\n')
  const facts = [
    ...EXTENSIONS.flatMap(({ capability, tags: paths = [] }) =>
      paths.map((name) => ({ name, capability, isThere: tags.has(name) })),
    ),
    ...currentCalls().map((call) => ({ ...call, isThere: text.includes(`'${call.name}'`) })),
  ]
  const wrong = facts.filter(({ capability, isThere }) => capability !== null && peer.supports(capability) !== isThere)
  const names = wrong.map(({ name }) => ` ${name}`)
  report.check(wrong.length === 0, `the table is right about ${facts.length} tags and calls of ${version}${names}`)
}

export async function checkKafkaCapabilities(directory: string, report: Report): Promise<void> {
  const kafka = await startKafka({ directory })
  await checkHandshake(kafka.port, new Peer('Apache Kafka'), 'Apache Kafka', report)
  await kafka.kill()
}

async function checkHandshake(port: number, expected: Peer, software: string, { check }: Report): Promise<void> {
  const client = await Client.connect({ host: '127.0.0.1', port })
  client.close()
  const wrong = NAMES.filter((name) => client.supports(name) !== expected.supports(name)).map((name) => ` ${name}`)
  check(wrong.length === 0, `a client finds the capabilities of ${software}${wrong}`)
}

/** The calls are read from the text, since those of a feature leave with its folder. */
function currentCalls(): { name: string; capability: Capability }[] {
  const text = [...sourcesOf(ROOT).values()].join('\n')
  const calls = [...text.matchAll(/method: '(\w+)',\s+capability: '(\w+)'/g)]
  if (calls.length === 0) throw new Error('no typed call was found')
  return calls.map(([, name, capability]) => ({ name: name!, capability: capability as Capability }))
}

function sourcesOf(root: string): Files {
  const paths = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  const wanted = paths.filter((path) => /\.(ts|schema)$/.test(path))
  return new Map(wanted.map((path) => [path, readFileSync(join(root, 'src', path), 'utf8')]))
}
