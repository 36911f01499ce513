// Runs the Java worker of docs/queues.md on the queue of that page. Needs a JDK, and Maven once.
import { dirname } from 'node:path'
import { LocalTerminal } from '../docs/local-terminal.ts'
import { Page } from '../docs/manual.ts'
import { removeDirectory } from '../kit/directories.ts'
import { kafkaClassPath } from '../kit/kafka.ts'
import { until } from '../kit/until.ts'
import { requirePrograms, verify } from './lib/verify.ts'

await verify('queue-worker', {}, async (_, { check }) => {
  requirePrograms('java')
  const page = new Page('docs/queues.md')
  const terminal = await LocalTerminal.open()
  terminal.environment.KAFKA_LIBS = dirname(kafkaClassPath())
  await terminal.type('millrace start', ...page.lines('Create a queue'))
  const broker = terminal.node
  terminal.write('Worker.java', terminal.localize(page.lines('Write a worker').join('\n')))
  const worker = terminal.launch(page.lines('Write a worker', 1)[0]!)
  await worker.waitForOutput(/squared: 9/)
  const lagOf = async () => JSON.parse(await terminal.type('millrace group describe workers --json'))[0].offsets[0].lag
  await until(async () => (await lagOf()) === 0)
  check(worker.output.match(/squared: \S+/g)?.join() === 'squared: 4.0,squared: 9.0', 'it works on each number once')
  const deadLetters = await terminal.type('millrace consume dlq.jobs --until-end')
  check(deadLetters === 'one\n', 'the record that it rejects is in the dead-letter topic')
  await worker.kill()
  await broker.stop()
  await removeDirectory(terminal.directory)
})
