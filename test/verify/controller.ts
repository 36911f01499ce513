// Checks that millrace's controller decides as Apache Kafka's does. Both get the same random histories, in which
// brokers register and are fenced, ISRs change, partitions are reassigned and features are upgraded. They must write
// the same records and return the same responses.
//
//   npm run verify -- controller [--seed N] [--histories 200] [--steps 150]     needs a JDK, and Maven once

import { seededFractions } from '../kit/random.ts'
import { ControllerHistory } from './controller/controller-history.ts'
import { Difference, KafkaFails } from './controller/controller-pair.ts'
import { KafkaController } from './controller/kafka-controller.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'

const SHOWN_MAX = 10

const options = {
  seed: SEED_OPTION,
  histories: { type: 'string' },
  steps: { type: 'string', default: '150' },
} as const

await verify('controller', options, async (flags, { check, say }) => {
  const histories = Number(flags.histories ?? (flags.small ? 30 : 200))
  const kafka = new KafkaController()
  let steps = 0
  let differences = 0
  let incomparable = 0
  for (let seed = Number(flags.seed); seed < Number(flags.seed) + histories; seed++) {
    const history = new ControllerHistory(seededFractions(seed), kafka)
    let at = 0
    try {
      await history.begin()
      for (at = 1; at <= Number(flags.steps); at++) await history.next()
    } catch (error) {
      const details = error instanceof Difference ? error.message : (error as Error).stack
      if (error instanceof KafkaFails) incomparable++
      else if (++differences <= SHOWN_MAX)
        say(`--seed ${seed} --histories 1, step ${at}: ${history.pair.step}\n    ${details}`)
    }
    steps += at
  }
  await kafka.stop()
  if (incomparable > 0) say(`${incomparable} histories ended early, at a known fault of Kafka's controller`)
  check(differences === 0, `${steps} steps in ${histories} histories from seed ${flags.seed}: ${differences} differ`)
})
