// A terminal for tests, which share the machine. Lines run word for word, except that fixed ports become free ones and
// /var/lib becomes the terminal's directory.
import { expect } from 'vitest'
import { temporaryDirectory } from '../kit/directories.ts'
import { freePort } from '../kit/ports.ts'
import { patternOf } from './manual.ts'
import { Terminal } from './terminal.ts'

/** Each port of the manual becomes the free port at this distance from the first. */
const DISTANCES: Readonly<Record<string, number>> = { 9092: 0, 9644: 10, 8081: 11, 3000: 12, 19092: 20 }

/** These parts of an output differ from run to run, and are compared by their placeholders. */
const VOLATILE: readonly (readonly [pattern: RegExp, placeholder: string])[] = [
  [/(?<![\w-])[\w-]{22}(?![\w-])/g, '<id>'],
  // Each cluster has a random range of producer ids.
  [/(?<=(?:Ongoing|\dZ) +)\d{13,15}\b/g, '<producer>'],
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<time>'],
  [/(127\.0\.0\.1:)\d+/g, '$1<port>'],
  [/\b1\d{12}\b/g, '<time>'],
  [/\d+ (?:bytes|records of metadata)/g, '<size>'],
  [/(their pids:)[ \d]+/g, '$1 <pids>'],
  // The end of a member's id and the duration of a rebalance, in `millrace group history`.
  [/(?<= at 127\.0\.0\.1) \(…[\w-]{6}\) +\d+/g, ' <member> <ms>'],
  // The findings of `millrace doctor` depend on the machine.
  [/^(.+?) {2,}(?:good|slow|bad|unknown) {2,}.*$/gm, '$1 <found>'],
  // The width of a column depends on its contents.
  [/ +/g, ' '],
  [/\n+/g, '\n'],
]

export class LocalTerminal extends Terminal {
  readonly port: number

  /**
   * `millrace cluster try` needs the ports after the first for its other brokers, their consoles and its controllers.
   */
  static async open(): Promise<LocalTerminal> {
    return new LocalTerminal(await freePort([1, 2, 10, 11, 12, 20, 500, 1000, 1001, 1002]))
  }

  private constructor(port: number) {
    super(temporaryDirectory('docs'))
    this.port = port
    Object.assign(this.environment, {
      KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${port}`,
      MILLRACE_BOOTSTRAP: `127.0.0.1:${port}`,
      XDG_CONFIG_HOME: this.directory,
      // These only save time.
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '1',
      KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '1',
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
      KAFKA_MILLRACE_JOURNAL_BYTES: `${16 << 20}`,
    })
  }

  localize(text: string): string {
    return text
      .replace(/(?<=127\.0\.0\.1:)(?:9092|9644|8081|3000|19092)\b/g, (port) => `${this.port + DISTANCES[port]!}`)
      .replaceAll('/var/lib', this.directory)
      .replace(/millrace cluster try/, `$& --port ${this.port}`)
  }

  /** A `…` in the expected output matches any lines. */
  expectOutput(line: string, output: string, expected: string | undefined): void {
    if (expected === undefined) return
    const comparable = (text: string) =>
      VOLATILE.reduce((rest, each) => rest.replace(...each), text.replaceAll(this.directory, '/var/lib').trimEnd())
    if (!patternOf(comparable(expected)).test(comparable(output)))
      expect(`${line}\n${output}`).toBe(`${line}\n${expected}`)
  }

  protected override command(line: string): string[] {
    return super.command(this.localize(line))
  }
}
