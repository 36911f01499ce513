import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClientDriver } from '../lib/client.ts'
import { ALL_STRATEGIES, PROGRAM_DEFAULTS } from '../lib/client.ts'
import { CONFLUENT_PACKAGE, CONFLUENT_VERSION, confluentPackage, linkingLibrdkafka } from '../lib/librdkafka.ts'
import { npmPackages, placeProgram } from '../lib/node-programs.ts'

export default {
  ...PROGRAM_DEFAULTS,
  strategies: ALL_STRATEGIES,
  name: CONFLUENT_PACKAGE,
  groupOnly: true,
  installed() {
    const env = linkingLibrdkafka()
    const packages = { [CONFLUENT_PACKAGE]: CONFLUENT_VERSION }
    const options = ['--build-from-source']
    const folder = npmPackages(`confluent-kafka-javascript-${CONFLUENT_VERSION}`, packages, { env, options })
    const program = placeProgram(folder, new URL('./program.cjs', import.meta.url))
    const runtime = `Node ${process.versions.node.split('.')[0]}, librdkafka ${librdkafkaVersion()}`
    return { version: CONFLUENT_VERSION, runtime, command: [process.execPath, program] }
  },
} satisfies ClientDriver

function librdkafkaVersion(): string {
  return JSON.parse(readFileSync(join(confluentPackage(), 'package.json'), 'utf8')).librdkafka
}
