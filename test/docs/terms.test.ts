// An engineer who searches the manual for a standard term finds it in the section that explains it.
import { expect, test } from 'vitest'
import { PAGES, readPage } from './manual.ts'

const TERMS: readonly (readonly [page: string, heading: string, ...terms: string[]])[] = [
  ['architecture', 'Shards', '**shard**'],
  ['architecture', 'The journal', '**journal**', 'write-ahead log'],
  ['architecture', 'What an acknowledgement guarantees', 'fsync', 'acknowledgement', 'response'],
  ['architecture', 'Files in a log directory', '**sealed segment**'],
  ['cluster', 'Set up and run a cluster', 'KRaft'],
  ['cluster', 'Replication factor and in-sync replicas', 'replication factor', 'in-sync replicas', 'ISR'],
  ['cluster', 'Rolling upgrade and rolling restart', 'rolling upgrade', 'rolling restart'],
  ['cluster', 'Partition reassignment', 'partition reassignment', 'rebalance', 'replication throttle'],
  ['cluster', 'Preferred leader election', 'preferred leader'],
  ['cluster', 'Decommission a node', 'decommission'],
  ['cluster', 'Rack awareness and follower fetching', 'rack awareness', 'follower fetching'],
  ['command', 'Transactions', 'fencing'],
  ['console', 'Use the web console and its HTTP API', 'consumer lag', 'committed offset', 'under-replicated'],
  ['console', 'Authentication', 'authentication'],
  ['install', 'Requirements', 'macOS', 'Windows', 'WSL'],
  ['kafka', 'Not supported', 'Schema Registry', 'MirrorMaker'],
  ['listeners', 'Configure listeners for Docker, NAT and DNS', 'advertised.listeners'],
  ['listeners', 'Kubernetes', 'Helm'],
  ['migration', 'Migrate from Apache Kafka, and back', 'migration', 'MirrorMaker'],
  ['node-client', 'Consume in a group', 'rebalance'],
  ['operating', 'CPU, memory and file descriptors', 'file descriptors'],
  ['operating', 'Monitoring and alerts', 'Grafana dashboard'],
  ['operating', 'Hanging transactions', 'transaction marker'],
  ['operating', 'Disk failures and corruption', 'corruption'],
  ['testing', 'Run a broker or a cluster inside your tests', 'Testcontainers', 'macOS'],
  ['troubleshooting', 'Troubleshooting by symptom', 'troubleshooting'],
  ['troubleshooting', 'Collect a support bundle', 'support bundle'],
]

test.each(TERMS)('docs/%s.md has its terms under "%s"', (page, heading, ...terms) => {
  const sections = readPage(`docs/${page}.md`).split(/^#+ /m)
  const section = sections.find((each) => each.startsWith(`${heading}\n`))?.toLowerCase() ?? ''
  expect(terms.filter((term) => !section.includes(term.toLowerCase()))).toEqual([])
})

test('every column of every table has a header', () => {
  const headersOf = (page: string) => readPage(page).match(/^\|.*(?=\n\| ?---)/gm) ?? []
  expect(PAGES.flatMap(headersOf).filter((header) => /\|\s*\|/.test(header))).toEqual([])
})

test('the README links to every page', () => {
  const readme = readPage('README.md')
  expect(PAGES.filter((page) => page.startsWith('docs/') && !readme.includes(`(${page})`))).toEqual([])
})
