// Java consumers convert their groups in both directions, at many moments of a rebalance. Apache Kafka's faults are
// shown, and not judged.

import { openBroker } from '../../../scripts/clients/lib/brokers.ts'
import { javaCommand } from '../../../scripts/clients/lib/java.ts'
import { runToEnd } from '../../kit/run.ts'
import type { Report } from '../lib/verify.ts'

/** With these, Kafka's rebalances take about as long as millrace's. */
const QUICK = { 'group.consumer.heartbeat.interval.ms': 300, 'group.consumer.min.heartbeat.interval.ms': 300 }

export async function conversions({ directory, check, say }: Report, stepMs: number): Promise<void> {
  for (const which of ['millrace', 'kafka']) {
    const broker = await openBroker(which, directory, which === 'kafka' ? QUICK : {})
    const command = javaCommand(new URL('./Conversions.java', import.meta.url), broker.address, stepMs)
    const output = await runToEnd(command, { timeoutSeconds: 900 }).finally(() => broker.stop())
    const groups = output.match(/^\w+Assignor-\S+\t.*/gm) ?? []
    const faulty = groups.filter((line) => !line.endsWith('\t'))
    const text = [`${which}: ${faulty.length} of ${groups.length} groups had a fault`, ...faulty].join('\n  ')
    if (which === 'kafka') say(text)
    else check(groups.length > 0 && faulty.length === 0, text)
  }
}
