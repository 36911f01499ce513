// Runs a Java program of one source file with Apache Kafka's clients, bounded in time.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { kafkaClassPath } from '../../scripts/verify/lib/kafka.mjs'

/** A program may take this long beyond the seconds of its load. */
const SPARE_SECONDS = 120

/** Resolves to the JSON that the program prints. */
export async function runJava(program, seconds, parameters) {
  const limit = ['-k', '5', `${seconds + SPARE_SECONDS}`]
  const java = ['java', '-Xmx1g', '-cp', kafkaClassPath(), program, ...parameters.map(String)]
  const child = spawn('timeout', [...limit, ...java], { stdio: ['ignore', 'pipe', 'pipe'] })
  const [said, complaints, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  if (code !== 0) throw new Error(`the clients ended with ${code}: ${complaints.slice(-2000)}`)
  return JSON.parse(said)
}
