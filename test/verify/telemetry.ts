// Do the metrics of a Java producer show in the broker's, once Kafka's tool has subscribed to them (KIP-714)?
//
//   npm run verify -- telemetry     needs a JDK, and Maven once
import { join } from 'node:path'
import { startBroker } from '../kit/broker-process.ts'
import { runKafka } from '../kit/kafka.ts'
import { freePort } from '../kit/ports.ts'
import { verify } from './lib/verify.ts'

const RECORDS = 2000
const PRODUCER = 'org.apache.kafka.producer.'

await verify('telemetry', {}, async (_, { directory, check }) => {
  const httpPort = await freePort()
  const settings = { 'millrace.http.listener': `127.0.0.1:${httpPort}` }
  const broker = await startBroker({ directory: join(directory, 'data'), shards: 2, settings })
  const tool = (name: string, words: string) =>
    runKafka(`org.apache.kafka.tools.${name}`, ...`--bootstrap-server 127.0.0.1:${broker.port} ${words}`.split(' '))
  await tool(
    'ClientMetricsCommand',
    `--alter --name tills --metrics ${PRODUCER} --interval 500 --match client_id=till-.*,client_software_name=apache-kafka-java`,
  )
  check((await tool('ClientMetricsCommand', '--describe')).includes('interval.ms=500'), 'the subscription is described')
  const produce = (clientId: string) =>
    tool(
      'ProducerPerformance',
      `--topic orders --num-records ${RECORDS} --record-size 10 --throughput 1000 --command-property client.id=${clientId}`,
    )
  await Promise.all(['till-1', 'other'].map(produce))

  const lines = (await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text()).split('\n')
  const pushed = lines.filter((line) => /^millrace_client_metric(_total)?\{/.test(line))
  check(
    pushed.length > 0 && pushed.every((line) => line.includes('client_id="till-1"')),
    `${pushed.length} series, all of the matching client`,
  )
  const sent = pushed
    .find((line) => line.includes(`"${PRODUCER}record.send.total"`))
    ?.split(' ')
    .at(-1)
  check(Number(sent) === RECORDS, `the deltas of record.send.total add up to ${sent}`)
  const errors = lines.filter((line) => /^millrace_request_errors_total.*Telemetry/.test(line))
  check(errors.length === 0, `no request for telemetry has failed ${errors}`.trim())
  await broker.stop()
})
