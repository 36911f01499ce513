// Installs what the tests run beside millrace into the cache outside git. It needs a JDK, Maven, and the clone's
// history.
//
//   npm run test:peers [-- --gate]
//
// With `--gate` it installs only the earlier releases and Kafka's jars. The others also need Go and micromamba.
import { parseArgs } from 'node:util'
import { kafkaClassPath, PREVIOUS_KAFKA_VERSION, prepareKafka } from '../test/kit/kafka.ts'
import { installMinio } from '../test/kit/object-store.ts'
import { tools } from '../test/verify/kubernetes/helm.ts'
import { installRelease, RELEASES } from '../test/verify/lib/releases.ts'
import { requirePrograms } from '../test/verify/lib/verify.ts'

const { values } = parseArgs({ options: { gate: { type: 'boolean' } } })

requirePrograms('javac', 'mvn', 'git')
await prepareKafka()
for (const { commit } of RELEASES) installRelease(commit)

if (!values.gate) {
  requirePrograms('go', 'micromamba')
  kafkaClassPath(PREVIOUS_KAFKA_VERSION)
  installMinio()
  tools()
}
