// The settings of a source, and what the controller accepts.
import { expect, test } from 'vitest'
import { describeSettings } from '../../../src/base/config/describe.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { alterMirrors } from '../../../src/features/mirror/controller/mirrors.ts'
import { MIRROR_RULES } from '../../../src/features/mirror/controller/rules.ts'
import { allMirrors } from '../../../src/features/mirror/metadata/mirrors.ts'
import { changeOf, NEVER_MIRRORED, type TopicChange } from '../../../src/features/mirror/model/mirror.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { loginSettings } from '../../kit/certificates.ts'
import { propertiesOf } from '../../kit/settings.ts'

const load = (...lines: string[]) =>
  loadSettings({ overrides: lines.map((line) => `millrace.mirror.source.east.${line}`) })
const LOGIN = propertiesOf(loginSettings('PLAIN', 'mirror', 'hush'))

test('a source comes from the file or the environment, and its secrets are never described', () => {
  const { settings } = load('bootstrap.servers= a:1 , [::1]:2', 'security.protocol=sasl_plaintext', ...LOGIN)
  const bootstrap = [
    { host: 'a', port: 1 },
    { host: '::1', port: 2 },
  ]
  expect(settings.mirrorSources).toMatchObject([{ name: 'east', bootstrap, security: { login: { password: 'hush' } } }])
  expect(JSON.stringify([settings.given, describeSettings(settings)])).not.toContain('hush')
  const environment = { KAFKA_MILLRACE_MIRROR_SOURCE_EAST_BOOTSTRAP_SERVERS: 'a:1' }
  expect(loadSettings({ overrides: [], environment }).settings.mirrorSources).toMatchObject([{ name: 'east' }])
})

test.each([
  [['security.protocol=PLAINTEXT'], /east: bootstrap.servers is not set/],
  [['bootstrap.servers=a'], /is not a list of host:port/],
  [['bootstrap.server=a:1'], /is unknown/],
  [['bootstrap.servers=a:1', LOGIN[1]!], /\(hidden\).* needs security.protocol/],
  [['bootstrap.servers=a:1', 'security.protocol=SASL_SSL', 'sasl.mechanism=AWS_MSK_IAM'], /AWS_MSK_IAM/],
])('%j is refused', (lines, message) => expect(() => load(...lines)).toThrow(message))

test('the controller takes one change of each version, from reports of the present leaders', () => {
  const play = new ClusterPlay({ rules: [MIRROR_RULES] }).join(1).topic(1, [1])
  const stored = () =>
    allMirrors(play.committed).topics[0] ?? { name: 't1', topicId: uuid(1), partitionCount: 1, state: NEVER_MIRRORED }
  const submit = (change: TopicChange) =>
    play.decide(alterMirrors, { links: [], topics: [{ ...change, newId: '' }] }).result[0]!.error?.code
  const { leaderEpoch } = play.partition()
  const first = changeOf(stored(), {
    phase: 'stopping',
    findings: [{ partition: 0, isStop: true, text: '😀'.repeat(20_000) }],
  })
  expect([submit(first), submit(first)]).toEqual([undefined, ErrorCode.InvalidUpdateVersion])
  expect(stored().state).toEqual(first.state)
  expect([play.register(2).error?.code, play.register(3, { knowsMirrors: true }).error]).toEqual([
    ErrorCode.UnsupportedVersion,
    null,
  ])
  const promotion = (epoch: number) =>
    submit(changeOf(stored(), { phase: 'writable', findings: [] }, { leaderEpochs: [epoch] }))
  expect([promotion(leaderEpoch - 1), promotion(leaderEpoch)]).toEqual([ErrorCode.InvalidUpdateVersion, undefined])
  expect([play.partition().leaderEpoch, play.register(2).error]).toEqual([leaderEpoch + 1, null])
  play.do('delete-topics', { topics: [{ name: 't1', topicId: null }] })
  expect([...play.committed.configs.all()]).toEqual([])
})
