// Runs a Java program with Apache Kafka's clients on its class path.
import { kafkaCommand } from '../../test/kit/kafka.ts'
import { runToEnd } from '../../test/kit/run.ts'

/** A program may take this long beyond the seconds of its load. */
const SPARE_SECONDS = 120

/** `program` is a main class or a source file. */
export function javaCommand(program: string, parameters: (string | number)[]): string[] {
  return kafkaCommand(program, parameters.map(String), { jvm: ['-Xmx1g'] })
}

/** Resolves to the JSON that the program prints. */
export async function runJava<Result>(
  program: string,
  seconds: number,
  parameters: (string | number)[],
): Promise<Result> {
  return JSON.parse(await runToEnd(javaCommand(program, parameters), { timeoutSeconds: seconds + SPARE_SECONDS }))
}
