import { beforeAll, describe } from 'vitest'
import type { RemoteLog } from '../../../src/apps/node-api/index.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { WITH_KAFKA } from '../../kit/kafka.ts'
import { startKafka } from '../../kit/kafka-process.ts'
import { testAdmin } from './admin-suite.ts'
import { testHandlers } from './handler-suite.ts'
import { connect, QUICK_GROUPS } from './package.ts'
import { testSteering } from './steering-suite.ts'
import { testLog } from './suite.ts'

describe('on Apache Kafka', WITH_KAFKA, () => {
  let log: RemoteLog
  beforeAll(async () => {
    const directory = temporaryDirectory('node-api')
    const kafka = await startKafka({ directory: `${directory}/kafka`, settings: QUICK_GROUPS })
    log = await connect({ bootstrap: `127.0.0.1:${kafka.port}` })
    return () => log.close().finally(() => kafka.kill().then(() => removeDirectory(directory)))
  })
  testLog(() => log, { isKafka: true })
  testSteering(() => log, { isKafka: true })
  testHandlers(() => log, { isKafka: true })
  testAdmin(() => log)
})
