// Does a mirror of Apache Kafka have every batch at its offset after kills on both sides, and does a Java group resume
// there exactly? The sources are the Kafka of the tests, and the first release with record batches.
//
//   npm run verify -- mirror [--small] [--only newest|oldest] [--seed N] [--keep]     needs a JDK, and Maven and
//     micromamba once

import { KAFKA_VERSION } from '../../../kit/kafka.ts'
import { runParts } from '../../../verify/lib/parts.ts'
import { requirePrograms, SEED_OPTION, verify } from '../../../verify/lib/verify.ts'
import { mirrorKafka } from './parts/kafka-source.ts'

await verify('mirror', { only: { type: 'string' }, seed: SEED_OPTION }, async ({ small, only, seed }, report) => {
  requirePrograms('javac', 'mvn', 'micromamba')
  report.say(`the newest source is Apache Kafka ${KAFKA_VERSION}`)
  const part = (isOld: boolean) => (own: typeof report) => mirrorKafka(own, isOld, small ? 1 : 10, Number(seed))
  await runParts({ newest: part(false), oldest: part(true) }, only, report)
})
