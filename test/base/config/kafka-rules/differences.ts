// Recognizes the differences from Apache Kafka that docs/settings.md lists, under the names that they have there.
import type { Written } from './generate.ts'

/** One thing in which the two sides disagree about one set of settings. */
export interface Disagreement {
  readonly written: Written
  readonly isEnvironment: boolean
  readonly kind: 'only Kafka refuses' | 'only millrace refuses' | 'the meanings differ'
  /** It is the message of the refusal, or the part of the meaning. */
  readonly text: string
}

type Recognizer = (disagreement: Disagreement) => boolean

const ofKind =
  (kind: Disagreement['kind']) =>
  (pattern: RegExp, isMeant: (written: Written, match: RegExpExecArray) => boolean = () => true): Recognizer =>
  (disagreement) => {
    const match = disagreement.kind === kind ? pattern.exec(disagreement.text) : null
    return match !== null && isMeant(disagreement.written, match)
  }
const kafkaRefuses = ofKind('only Kafka refuses')
const weRefuse = ofKind('only millrace refuses')
const meaningDiffers = ofKind('the meanings differ')
const anyOf =
  (...recognizers: Recognizer[]): Recognizer =>
  (disagreement) =>
    recognizers.some((recognizes) => recognizes(disagreement))

const lacks =
  (...keys: string[]) =>
  (written: Written) =>
    keys.every((key) => !written.get(key))
const hasNoZooKeeper = lacks('zookeeper.connect')
const isOnly = (role: string) => (written: Written) =>
  written
    .get('process.roles')!
    .split(',')
    .every((each) => each === role)
const has = (key: string, pattern: RegExp) => (written: Written) => pattern.test(written.get(key) ?? '')

export const DIFFERENCES: Readonly<Record<string, Recognizer>> = {
  'Missing protections': anyOf(
    weRefuse(/millrace cannot run|asks for (GSSAPI|a mechanism)|needs millrace\.tier\.url/),
    weRefuse(/^replica\.selector\.class=/),
  ),
  'Open listeners': weRefuse(/secures \w+, but anybody who reaches|needs ssl\.truststore\.location/),
  Typos: weRefuse(/^log\.retention\.hour=.* did you mean/),
  'Settings that cannot work': anyOf(
    weRefuse(/is not a list of NAME:\/\/host:port \(.*:70000\)|has a port that no node can have/),
    weRefuse(/needs a certificate|^PLAIN has no users|for this node's login on/),
    weRefuse(/^(ssl|sasl)\.\S+=other |must not be set beside ssl\./),
    weRefuse(/clients of CONTROLLER to connect to 0\.0\.0\.0/, has('controller.quorum.voters', /@0\.0\.0\.0/)),
    weRefuse(/^broker\.(session\.timeout|heartbeat\.interval)\.ms=/),
  ),
  Defaults: anyOf(
    kafkaRefuses(/Missing required configuration "(process\.roles|controller\.listener\.names)"/, hasNoZooKeeper),
    kafkaRefuses(
      /Missing required configuration "node\.id"/,
      (written) => written.has('process.roles') || hasNoZooKeeper(written),
    ),
    kafkaRefuses(/'controller\.listener\.names' must not be empty/),
    kafkaRefuses(/defined for listener PLAINTEXT|appearing in the 'listeners'/, lacks('listeners')),
    kafkaRefuses(/either controller\.quorum\.bootstrap\.servers must/, hasNoZooKeeper),
    kafkaRefuses(
      /inter\.broker\.listener\.name must be/,
      lacks('inter.broker.listener.name', 'security.inter.broker.protocol'),
    ),
    kafkaRefuses(
      /for listener CONTROLLER|with name CONTROLLER defined in controller/,
      lacks('listener.security.protocol.map'),
    ),
    kafkaRefuses(
      /at least replica\.fetch\.wait|replica\.fetch\.wait\.max\.ms should/,
      lacks('replica.fetch.wait.max.ms'),
    ),
    weRefuse(/^listeners=\S+ \(default\) would tell the other nodes/),
    meaningDiffers(/^(listeners|for brokers):/, lacks('listeners')),
    meaningDiffers(/^for controllers:/, has('listeners', /CONTROLLER:\/\/\[::\]/i)),
    meaningDiffers(/^for controllers:/, has('controller.quorum.voters', /@:/)),
    meaningDiffers(/^log\.dirs:/, lacks('log.dirs', 'log.dir')),
  ),
  'Bounds of groups': kafkaRefuses(
    /(group\.\S+) must be \w+ than or equal to (group\.\S+)/,
    (written, [, one, other]) => !written.has(one!) || !written.has(other!),
  ),
  'Checks that only Kafka needs': anyOf(
    kafkaRefuses(
      /Class \S* ?(could not|cannot) be found|must implement|is not an instance of|String must be non-empty/,
    ),
    kafkaRefuses(/queued\.max\.request\.bytes|early\.start\.listeners|group\.share\.assignors/),
    kafkaRefuses(/Disabling the 'classic'|Unknown compression type/i),
    kafkaRefuses(/log\.cleaner\.dedupe\.buffer\.size|by zero/),
    kafkaRefuses(/auto\.join\.enable is only supported/),
    kafkaRefuses(/sasl\.mechanism\.inter\.broker\.protocol must be/, isOnly('controller')),
    kafkaRefuses(/nonroutable meta-address/, (written) => isOnly('controller')(written) || isOnly('broker')(written)),
  ),
  Variables: ({ isEnvironment, written, kind }) =>
    isEnvironment &&
    kind !== 'only millrace refuses' &&
    written.values().some((text) => text === '' || text.includes('\\')),
}
