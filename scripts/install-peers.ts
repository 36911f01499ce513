// Installs what the full tier runs beside millrace into the cache outside git. It needs a JDK, Maven, Go, micromamba
// and the clone's history.
import { kafkaClassPath, PREVIOUS_KAFKA_VERSION, prepareKafka } from '../test/kit/kafka.ts'
import { installMinio } from '../test/kit/object-store.ts'
import { earlierRelease } from '../test/verify/hosts/cluster.ts'
import { tools } from '../test/verify/kubernetes/helm.ts'
import { requirePrograms } from '../test/verify/lib/verify.ts'

requirePrograms('javac', 'mvn', 'go', 'micromamba', 'git')
await prepareKafka()
kafkaClassPath(PREVIOUS_KAFKA_VERSION)
installMinio()
tools()
earlierRelease()
