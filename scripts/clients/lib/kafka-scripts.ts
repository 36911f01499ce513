// Stand-ins for the shell scripts of Apache Kafka's distribution that librdkafka's suite calls. They run the jars from
// Maven.

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { kafkaClassPath } from '../../../test/kit/kafka.ts'

const CLASSES = { 'kafka-topics.sh': 'org.apache.kafka.tools.TopicCommand', 'kafka-run-class.sh': '' }

/**
 * Fills the folder like a Kafka installation, and returns it. The suite compiles its Java programs against `libs`, and
 * passes CLASSPATH.
 */
export function kafkaScripts(folder: string): string {
  mkdirSync(join(folder, 'bin'), { recursive: true })
  symlinkSync(dirname(kafkaClassPath()), join(folder, 'libs'))
  for (const [name, mainClass] of Object.entries(CLASSES)) {
    const java = `exec timeout 60 java -Xmx256m -XX:TieredStopAtLevel=1 -cp '${kafkaClassPath()}'":$CLASSPATH"`
    writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${java} ${mainClass} "$@"\n`, { mode: 0o755 })
  }
  return folder
}
