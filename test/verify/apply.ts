// Do `millrace apply` and the dry runs do the same to Apache Kafka as to millrace?
import { join } from 'node:path'
import { historiesOf } from '../apps/cli/apply/histories.ts'
import { startKafka } from '../kit/kafka-process.ts'
import { verify } from './lib/verify.ts'

await verify('apply', {}, async (_, report) => {
  const settings = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  const { port } = await startKafka({ directory: join(report.directory, 'kafka'), settings })
  const histories = historiesOf(() => `--bootstrap 127.0.0.1:${port}`, join(report.directory, 'topics.yaml'))
  for (const [name, history] of Object.entries(histories)) {
    await history().then(
      () => report.check(true, name),
      (error: Error) => report.check(false, `${name}: ${error.message}`),
    )
  }
})
