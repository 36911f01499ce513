// Formats the results of librdkafka's suite as Markdown, with the known reason for each test that does not pass.

export interface TestResult {
  readonly outcome: 'passed' | 'failed' | 'timeout' | 'skipped'
  readonly seconds: string
  readonly why: string
}

export type Results = Record<string, TestResult>

/** The prerequisites of tests, by the prefix of their names. */
const NEEDS: Record<string, string> = {
  '0081_admin do_test_CreateAcls': 'an authorizer',
  '0081_admin do_test_DescribeAcls': 'an authorizer',
  '0081_admin do_test_DeleteAcls': 'an authorizer',
  '0098_consumer_txn': 'three brokers',
  '0101_fetch_from_follower': 'three brokers',
  '0103_transactions': 'three brokers',
  '0107_topic_recreate': 'three brokers',
  '0109_auto_create_topics': 'an authorizer',
  '0111_delay_create_topics': 'three brokers',
  '0115_producer_auth': 'an authorizer',
  '0119_consumer_auth': 'an authorizer',
  '0139_offset_validation_mock': "no broker, but more time: it runs against librdkafka's own mock",
}

export function counts(results: Results): string {
  const outcomes = Object.values(results).map(({ outcome }) => outcome)
  return [...new Set(outcomes)].map((each) => `${outcomes.filter((one) => one === each).length} ${each}`).join(', ')
}

export function findings(results: Results, baseline: Results, broker: string): string {
  const names = (outcome: string) => Object.keys(results).filter((name) => results[name]!.outcome === outcome)
  const bad = [...names('failed'), ...names('timeout')]
  const isDifferent = (name: string) => baseline[name]?.outcome === 'passed'
  const differ = bad.filter(isDifferent)
  const alike = bad.filter((name) => !isDifferent(name))
  return [
    `# librdkafka's test suite against ${broker}`,
    `${counts(results)}. Against Apache Kafka: ${counts(baseline)}.`,
    `## Passed only against Apache Kafka: ${differ.length}`,
    rows(differ, (name) => `${need(name)}${results[name]!.why}`),
    `## Passed against neither: ${alike.length}`,
    rows(alike, (name) => need(name) || results[name]!.why),
    `## Skipped: ${names('skipped').length}`,
    rows(names('skipped'), (name) => results[name]!.why),
    `## Passed: ${names('passed').length}`,
    `${names('passed').join(', ')}\n`,
  ].join('\n\n')
}

function need(name: string): string {
  const key = Object.keys(NEEDS).find((prefix) => name.startsWith(prefix))
  return key === undefined ? '' : `needs ${NEEDS[key]}. `
}

function rows(names: string[], why: (name: string) => string): string {
  return names.length === 0 ? 'None.' : names.map((name) => `- \`${name}\` ${why(name)}`.trimEnd()).join('\n')
}
