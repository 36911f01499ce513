// Do millrace and Apache Kafka accept the same settings, and do they take them to mean the same?
//
// Both get generated files, and generated variables of a container. FIRST_SEED and HISTORIES_TIMES choose others.
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { isWildcard, type Listener } from '../../../../src/base/config/listeners.ts'
import {
  loadSettings,
  type Settings,
  SettingsError,
  type SettingsSources,
} from '../../../../src/base/config/settings.ts'
import { readPage } from '../../../docs/manual.ts'
import { imageVariables } from '../../../kit/image.ts'
import { kafkaCommand, WITH_KAFKA } from '../../../kit/kafka.ts'
import { Random } from '../../../kit/random.ts'
import { runToEnd } from '../../../kit/run.ts'
import { FIRST_SEED, seedsOf } from '../../../simulation/seeds.ts'
import { DIFFERENCES, type Disagreement } from './differences.ts'
import { generateSettings, type Written } from './generate.ts'

const SEEDS = seedsOf(6000)
const MACHINE = { hostName: 'mill', coreCount: 2 }
const SHOWN_MAX = 20

type Meaning = Readonly<Record<string, unknown>>
type Verdict = { readonly meaning: Meaning } | { readonly problems: readonly string[] }

interface Case {
  readonly seed: number
  readonly folder: string
  readonly written: Written
  readonly sources: SettingsSources
}

test('the manual lists the differences from Kafka that this test knows', () => {
  const [, section] = /^## Differences from Kafka's rules\n(.*?)^## /ms.exec(readPage('docs/settings.md'))!
  expect(Array.from(section!.matchAll(/^\| \*\*(.+?)\*\*/gm), ([, name]) => name)).toEqual(Object.keys(DIFFERENCES))
})

test('Kafka and millrace agree on generated settings, except as listed', {
  ...WITH_KAFKA,
  timeout: 600_000,
}, async () => {
  process.stdout.write(`${SEEDS.length} sets of settings from FIRST_SEED=${FIRST_SEED}\n`)
  using directory = mkdtempDisposableSync(join(tmpdir(), 'millrace-kafka-rules-'))
  const cases = SEEDS.map((seed) => writeCase(seed, join(directory.path, `${seed}`)))
  const command = kafkaCommand(fileURLToPath(new URL('Validate.java', import.meta.url)), [])
  const output = await runToEnd(command, {
    input: cases.map(({ folder }) => `${folder}\n`).join(''),
    timeoutSeconds: 500,
  })
  const ofKafka: Verdict[] = output
    .split('\n')
    .flatMap((line) => (/^\{"(meaning|problems)"/.test(line) ? JSON.parse(line) : []))
  expect(ofKafka).toHaveLength(cases.length)

  const unlisted: string[] = []
  const unseen = new Set(Object.keys(DIFFERENCES))
  for (const [index, { seed, written, sources }] of cases.entries()) {
    for (const found of disagreementsOf(ofKafka[index]!, verdictOf(sources))) {
      const disagreement = { ...found, written, isEnvironment: sources.file === undefined }
      const name = Object.keys(DIFFERENCES).find((each) => DIFFERENCES[each]!(disagreement))
      if (name !== undefined) unseen.delete(name)
      else unlisted.push(`seed ${seed}: ${found.kind}: ${found.text} in ${JSON.stringify(Object.fromEntries(written))}`)
    }
  }
  expect(unlisted.slice(0, SHOWN_MAX)).toEqual([])
  expect([...unseen], 'these differences no longer occur').toEqual([])
  const accepted = ofKafka.filter((verdict) => 'meaning' in verdict).length / cases.length
  expect(Math.min(accepted, 1 - accepted), 'both verdicts are common').toBeGreaterThan(0.25)
})

function writeCase(seed: number, folder: string): Case {
  const random = new Random(seed)
  const written = generateSettings(random)
  mkdirSync(folder)
  if (random.chance(2)) {
    const file = join(folder, 'server.properties')
    writeFileSync(
      file,
      Array.from(written, ([key, text]) => `${key}${random.oneOf(['=', '=', ' = ', ': '])}${text}\n`).join(''),
    )
    return { seed, folder, written, sources: { file, overrides: [] } }
  }
  writeFileSync(join(folder, 'environment.json'), JSON.stringify(variablesOf(asKafkaImage(written), 'KAFKA_')))
  const environment = { ...imageVariables(), ...variablesOf(written, random.oneOf(['KAFKA_', 'KAFKA_', 'KAFKA_CFG_'])) }
  return { seed, folder, written, sources: { environment, overrides: [] } }
}

function variablesOf(written: Written, prefix: string): Record<string, string> {
  const nameOf = (key: string) => key.replaceAll('_', '__').replaceAll('-', '___').replaceAll('.', '_').toUpperCase()
  return Object.fromEntries(Array.from(written, ([key, text]) => [prefix + nameOf(key), text]))
}

/** A shell script of Kafka's image applies this rule before the wrapper runs. */
function asKafkaImage(written: Written): Written {
  const advertised = written.get('advertised.listeners')
  if (written.get('listeners') || !advertised || written.get('process.roles') === 'controller') return written
  return new Map(written).set('listeners', advertised.replace(/:\/\/[^:]*:/g, '://0.0.0.0:'))
}

function verdictOf(sources: SettingsSources): Verdict {
  try {
    return { meaning: meaningOf(loadSettings(sources, MACHINE).settings) }
  } catch (error) {
    if (error instanceof SettingsError) return { problems: error.problems }
    throw error
  }
}

/** It has the form of Validate.java's. Kafka leaves the host's name empty until it binds. */
function meaningOf(settings: Settings): Meaning {
  const { listeners, 'advertised.listeners': advertised, 'process.roles': roles } = settings
  const textsOf = (listed: readonly Listener[]) =>
    listed
      .map(({ name, protocol, host, port }) => `${name} ${protocol} ${host === MACHINE.hostName ? '' : host} ${port}`)
      .sort()
  const isOfControllers = ({ name }: Listener) => settings['controller.listener.names'].includes(name)
  const asAdvertised = (listener: Listener) =>
    advertised.find(({ name }) => name === listener.name) ?? {
      ...listener,
      host: isWildcard(listener.host) ? '' : listener.host,
    }
  return {
    'node.id': settings['node.id'],
    'process.roles': roles,
    listeners: textsOf(listeners),
    'for brokers': textsOf(advertised.filter((listener) => !isOfControllers(listener))),
    'for controllers': textsOf(listeners.filter(isOfControllers).map(asAdvertised)),
    'inter.broker.listener.name': roles.includes('broker') ? settings['inter.broker.listener.name'] : '',
    voters: settings.cluster?.voters.map(({ id }) => id).sort(),
    'log.dirs': settings['log.dirs'],
    'log.retention.ms': settings['log.retention.ms'],
    'broker.rack': String(settings['broker.rack']),
  }
}

function disagreementsOf(kafka: Verdict, ours: Verdict): Pick<Disagreement, 'kind' | 'text'>[] {
  if ('problems' in kafka) return 'problems' in ours ? [] : [{ kind: 'only Kafka refuses', text: kafka.problems[0]! }]
  // The later problems often follow from the first.
  if ('problems' in ours) return [{ kind: 'only millrace refuses', text: ours.problems[0]! }]
  const directories = (kafka.meaning['log.dirs'] as string[]).map((path) => resolve(path))
  return Object.entries({ ...kafka.meaning, 'log.dirs': directories })
    .filter(([part, value]) => !isDeepStrictEqual(value, ours.meaning[part]))
    .map(([part, value]) => ({
      kind: 'the meanings differ',
      text: `${part}: ${JSON.stringify(value)} in Kafka, ${JSON.stringify(ours.meaning[part])} here`,
    }))
}
