// Installs what the tests run beside millrace into the cache outside git. It needs a JDK, Maven, and the clone's
// history.
//
//   npm run test:peers [-- --gate]
//
// With `--gate` it installs only the last release and Kafka's jars. The others also need Go and micromamba.
import { parseArgs } from 'node:util'
import { kafkaClassPath, PREVIOUS_KAFKA_VERSION, prepareKafka } from '../test/kit/kafka.ts'
import { installMinio } from '../test/kit/object-store.ts'
import { tools } from '../test/verify/kubernetes/helm.ts'
import { installRelease, LAST_RELEASE } from '../test/verify/lib/releases.ts'
import { requirePrograms } from '../test/verify/lib/verify.ts'

const { values } = parseArgs({ options: { gate: { type: 'boolean' } } })

requirePrograms('javac', 'mvn', 'git')
await prepareKafka()
installRelease(LAST_RELEASE.commit)

if (!values.gate) {
  requirePrograms('go', 'micromamba')
  kafkaClassPath(PREVIOUS_KAFKA_VERSION)
  installMinio()
  tools()
}
