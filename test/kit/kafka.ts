// Runs Apache Kafka's programs from the jars that scripts/kafka-jars.mjs downloads once.
import { once } from 'node:events'
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CACHE, install } from './cache.ts'
import { hasProgram, run, runToEnd } from './run.ts'
import { withPeer } from './tier.ts'

const pom = readFileSync(new URL('../../scripts/kafka-jars/pom.xml', import.meta.url), 'utf8')
export const KAFKA_VERSION = /<kafka\.version>(.*)<\/kafka\.version>/.exec(pom)![1]!

/** A few tests keep this release as their peer. */
export const PREVIOUS_KAFKA_VERSION = '4.3.1'
const jarsOf = (version: string) => join(CACHE, `kafka-${version}`)
const JARS = jarsOf(KAFKA_VERSION)
/** The class data archive of the tools. A JVM that does not find it starts more slowly. */
const ARCHIVE = join(JARS, 'tools.jsa')

/** With these options a short-lived JVM starts with a third of the work, and runs more slowly afterwards. */
export const QUICK_JVM = [
  ...['-Xmx512m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'],
  ...[`-XX:SharedArchiveFile=${ARCHIVE}`, '-Xlog:disable'],
]

/** The options of a test that needs the jars. `npm run test:peers` downloads them, and so does a script that runs. */
export const WITH_KAFKA = withPeer(existsSync(JARS) && hasProgram('java'))
export const WITH_PREVIOUS_KAFKA = withPeer(existsSync(jarsOf(PREVIOUS_KAFKA_VERSION)) && hasProgram('java'))

/** Downloads the jars if they are missing. */
export function kafkaClassPath(version = KAFKA_VERSION): string {
  const script = fileURLToPath(new URL('../../scripts/kafka-jars.mjs', import.meta.url))
  if (!existsSync(jarsOf(version))) install([process.execPath, script, version])
  return join(jarsOf(version), '*')
}

export interface JavaOptions {
  /** The options of the JVM. The default is `QUICK_JVM`. */
  readonly jvm?: readonly string[]
  /** An addition to the class path. */
  readonly classes?: string
  /** The default is `KAFKA_VERSION`. */
  readonly version?: string
}

export function kafkaCommand(
  mainClass: string,
  parameters: readonly string[],
  { jvm = QUICK_JVM, classes, version }: JavaOptions = {},
): string[] {
  const classPath = classes === undefined ? kafkaClassPath(version) : `${kafkaClassPath(version)}:${classes}`
  return ['java', ...jvm, '-cp', classPath, mainClass, ...parameters]
}

/** Runs a tool to its end, and resolves to its stdout. */
export async function runKafka(mainClass: string, ...parameters: string[]): Promise<string> {
  await prepareKafka()
  return runToEnd(kafkaCommand(mainClass, parameters))
}

let prepared: Promise<void> | undefined

/** Writes the class data archive if it is missing. */
export function prepareKafka(): Promise<void> {
  prepared ??= existsSync(ARCHIVE) ? Promise.resolve() : writeArchive()
  return prepared
}

/** A tool that fails to reach a broker loads the classes that all tools share. */
async function writeArchive(): Promise<void> {
  const partial = `${ARCHIVE}.${process.pid}`
  const config = `${partial}.properties`
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  try {
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    const parameters = ['--bootstrap-server', address, '--list', '--command-config', config]
    const jvm = ['-XX:+UseSerialGC', `-XX:ArchiveClassesAtExit=${partial}`]
    const command = kafkaCommand('org.apache.kafka.tools.TopicCommand', parameters, { jvm })
    writeFileSync(config, 'default.api.timeout.ms=1000\nrequest.timeout.ms=500\n')
    await run(command)
    if (existsSync(partial)) renameSync(partial, ARCHIVE)
  } finally {
    server.close()
    rmSync(config, { force: true })
  }
}
