// The parts of `npm run test:long`, each with the folders whose changes it would catch.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SCRIPTS } from '../verify/lib/scripts.ts'
import { typescriptCommand } from '../verify/lib/verify.ts'
import { MANUAL_FILES, SLOW_FILES, TEST_FILES, TEST_FOLDER } from './files.ts'
import { type Part, verifyCommand, vitestCommand } from './part.ts'

export interface LongPart extends Part {
  readonly folders: readonly string[]
}

const NATIVE = ['native', 'src/base/native']
const API = ['src/server/api', 'src/base/wire', 'src/base/model']
const NET = ['src/server/net', 'src/base/memory', 'src/base/ring', ...NATIVE]
const SECURITY = ['src/cluster/security', 'src/base/sasl', 'src/base/tls']
const STORAGE = ['src/storage/journal', 'src/storage/log', 'src/storage/shard-storage']
const CLEANER = ['src/storage/cleaner', 'src/storage/upkeep']
const REPAIR = ['src/storage/upkeep/repair', 'src/storage/shard-storage/recovery', 'src/server/shard/replica']
const RELOCATION = [
  'src/server/broker/relocation',
  'src/server/shard/relocation',
  'src/storage/shard-storage/relocation',
]
const BROKER = ['src/server/broker', 'src/base/config', 'src/base/lib']
const SHARD = ['src/server/shard']
const RAFT = ['src/cluster/raft']
const CONTROLLER = ['src/cluster/controller', 'src/cluster/metadata']
const REPLICATION = ['src/cluster/replication', 'src/server/shard/replica']
const BALANCE = ['src/cluster/balance']
const GROUPS = ['src/groups/coordinator/groups']
const TRANSACTIONS = ['src/groups/coordinator/transactions', 'src/storage/log/producers']
const SHARE = ['src/groups/share', 'src/groups/coordinator/share']
const folderOf = (feature: string) => [`src/features/${feature}`]
const GROWTH = folderOf('growth')
const MIRROR = folderOf('mirror')
const TABLE = folderOf('table')
const TIER = [...folderOf('tier'), 'src/services/transfer']
const COMPRESSION = ['src/base/compression']
const CLIENT = ['src/client', 'src/apps/node-api']
const COMMAND = ['src/apps/cli']
const PACKAGE = ['package.json', 'rolldown.config.ts', 'native/binding.gyp']

/** The gate plays a twentieth as many seeds, and always the same ones. */
const HISTORIES_TIMES = '20'

/** Runs every test of the files whose paths begin so. */
function files(name: string, paths: readonly string[], ...folders: (readonly string[])[]): LongPart {
  return { name, command: vitestCommand(...paths.map((path) => `test/${path}`)), folders: folders.flat() }
}

/** A feature's simulation is a part of its own. */
function featureFiles(name: string): LongPart {
  const paths = TEST_FILES.filter((path) => path.startsWith(`features/${name}/`) && !path.includes('/simulation/'))
  return files(`files/${name}`, paths, folderOf(name))
}

/** The script leaves with its feature. */
function featureScript(name: string, ...folders: (readonly string[])[]): LongPart[] {
  return SCRIPTS.has(name) ? [script(name, ...folders)] : []
}

function slowFiles(name: string, pattern: RegExp, ...folders: (readonly string[])[]): LongPart {
  const paths = SLOW_FILES.filter((path) => pattern.test(path))
  return files(`files/${name}`, paths, ...folders)
}

function oneAtATime(part: LongPart): LongPart {
  return { ...part, command: [...part.command, '--no-file-parallelism'] }
}

function simulation(name: string, paths: readonly string[], ...folders: (readonly string[])[]): LongPart {
  return { ...files(`simulation/${name}`, paths, ...folders), env: { HISTORIES_TIMES } }
}

/** A play runs pages of the manual word for word. */
function play(name: string, line: string, ...folders: (readonly string[])[]): LongPart {
  return { name: `manual/${name}`, command: verifyCommand(line), folders: folders.flat() }
}

/** `line` has the script's name, and flags besides `--small`. */
function script(line: string, ...folders: (readonly string[])[]): LongPart {
  const name = line.replace(' --', '/').replace(' ', '-')
  return { name, command: verifyCommand(`${line} --small`), folders: folders.flat() }
}

function clients(name: string, file: string, ...folders: (readonly string[])[]): LongPart {
  const command = typescriptCommand(`scripts/clients/${file}.ts`, '--small')
  return { name: `clients/${name}`, command, folders: folders.flat() }
}

const hosts = (part: string, ...folders: (readonly string[])[]) =>
  play(`hosts/${part}`, `hosts --small --part ${part}`, ...folders)

/**
 * Runs only the long tests of the files that match. vitest would load every file to find a tag, and some files start a
 * cluster while they load.
 */
function longTests(name: string, pattern: RegExp, ...folders: (readonly string[])[]): LongPart {
  const paths = TEST_FILES.filter(
    (path) => !path.startsWith('simulation/') && pattern.test(readFileSync(join(TEST_FOLDER, path), 'utf8')),
  )
  return { ...files(name, paths, ...folders), env: { TEST_TIER: 'long' } }
}

export const LONG_PARTS: readonly LongPart[] = [
  script('releases', STORAGE, RAFT, COMMAND, ['src/apps/engine', 'src/index.ts']),
  script('rolling', BROKER, CONTROLLER, REPLICATION),
  script('grow', BROKER, RAFT, COMMAND),
  script('kill', STORAGE),
  script('kill-at', STORAGE),
  script('power-loss', STORAGE, NATIVE),
  script('sync-order', STORAGE, NATIVE),
  script('fail-at', STORAGE),
  script('fail-engine', ['src/apps/engine']),
  script('full-disk', STORAGE),
  script('full-follower', STORAGE, REPLICATION),
  script('recovery-time', STORAGE),
  script('damage', REPAIR),
  script('damage --alone', REPAIR),
  script('large-repair', REPAIR),
  script('relocation', RELOCATION),
  script('disk-relief', RELOCATION),
  script('failover', REPLICATION, CONTROLLER, RAFT),
  script('links', REPLICATION, BALANCE),
  script('churn', REPLICATION, CLEANER),
  script('replication', REPLICATION, NET),
  script('large-cluster', REPLICATION, RAFT),
  script('upheaval', BALANCE),
  script('balance', BALANCE),
  script('exactly-once', TRANSACTIONS),
  script('transactions', TRANSACTIONS),
  script('transactional-ids', TRANSACTIONS),
  script('unfinished', TRANSACTIONS),
  script('connect', TRANSACTIONS),
  script('flink', TRANSACTIONS),
  script('streams', TRANSACTIONS, GROUPS),
  script('consumer-groups', GROUPS),
  script('share-groups', SHARE),
  script('share-responses', SHARE),
  ...featureScript('key-order', GROWTH),
  ...featureScript('key-tab', TABLE),
  ...featureScript('mirror', MIRROR),
  ...featureScript('linearizability', TABLE),
  ...featureScript('global-table', TABLE),
  ...featureScript('tiering', TIER),
  ...featureScript('upgrade', GROWTH, MIRROR, TIER),
  script('schemas', ['src/services/registry']),
  script('telemetry', ['src/services/telemetry']),
  script('compaction', CLEANER),
  script('dump-log', STORAGE),
  script('data-directory', STORAGE),
  script('format', BROKER),
  script('protections', BROKER),
  script('migration', BROKER, GROUPS, SHARE),
  script('mixed', REPLICATION, TRANSACTIONS),
  script('quorum', RAFT),
  script('controller', CONTROLLER),
  script('many-partitions', CONTROLLER),
  script('partitions', SHARD, STORAGE),
  script('cores', BROKER, SHARD),
  ...['power-loss', 'share-groups', 'damage'].map((name) => script(`${name} --restless`, BROKER, SHARD)),
  script('same-responses', API),
  script('cluster-clients', API),
  script('corpus', SHARD, COMPRESSION),
  script('codecs', COMPRESSION),
  script('odd-batches', COMPRESSION, NATIVE),
  script('heap', SHARD, NET),
  script('sendfile', SHARD, NET),
  script('hostile', NET),
  script('user-requests', API, CONTROLLER, GROUPS, TRANSACTIONS, SHARE, ['src/services/registry']),
  script('quotas', ['src/cluster/quota']),
  script('permissions', SECURITY, API),
  script('secure-hostile', SECURITY, NET),
  script('secure-mixed', SECURITY),
  script('apply', COMMAND),
  script('console', ['src/apps/console', 'src/base/http']),
  script('monitoring', ['src/base/observe', 'src/server/broker/http', 'examples']),
  script('node-api', CLIENT, ['src/base/native']),
  ...['', ' --upgrade'].map((flags) => script(`first-programs${flags}`, CLIENT, SHARE, GROUPS, ['src/apps/engine'])),
  script('browser-streams', ['examples/browser-streams'], CLIENT),
  script('test-runners', ['src/apps/testing']),
  script('install', PACKAGE),
  script('workflows', ['.github', '.ci']),
  script('wine', PACKAGE, [
    'scripts',
    'src/base/lib',
    'src/base/native/stand-in',
    'src/apps/engine',
    'src/apps/testing',
  ]),
  script('container', BROKER),
  script('container-files', ['examples/container']),
  script('simulations', ['test/simulation']),
  script('canaries', ['test/simulation', 'test/tiers']),

  oneAtATime(files('manual/one-host', MANUAL_FILES, ['README.md', 'docs', 'examples'], COMMAND, CLIENT, BALANCE, TIER)),
  play('clone', 'clone --small', ['README.md', 'docs/install.md'], PACKAGE),
  play('client-package', 'client-package --small', ['docs/install.md'], PACKAGE, CLIENT),
  play('install', 'install --only npm,build,git', ['docs/install.md', 'src/apps/cli/addon'], PACKAGE),
  ...['tryOut', 'ranApart', 'growth', 'failures'].map((part) => hosts(part, ['docs/cluster.md'], COMMAND)),
  ...['backup', 'tiering'].map((part) => hosts(part, ['docs/cluster.md'], TIER)),
  ...['docker', 'nat'].map((part) => hosts(part, ['docs/listeners.md'])),
  hosts('migration', ['docs/migration.md']),
  play('controller-changes', 'controller-changes', ['docs/administration.md'], RAFT),
  play('kubernetes', 'kubernetes', ['docs/kubernetes.md', 'examples/helm']),
  play('mirror-sites/drill', 'mirror-sites --part drill', ['docs/mirroring.md'], MIRROR),
  play('mirror-sites/migration', 'mirror-sites --part migration', ['docs/mirroring.md'], MIRROR),
  play('queue-worker', 'queue-worker', ['docs/queues.md'], SHARE),
  play('secure-hosts', 'secure-hosts', ['docs/security.md'], SECURITY),
  play('secure-rolling', 'secure-rolling', ['docs/securing.md'], SECURITY),

  longTests('peers', /^import .*\bWITH_(KAFKA|MINIO)\b/m, BROKER, REPLICATION, CLIENT, TIER, MIRROR),
  longTests('scenarios', /^import .*\binEveryWorld\b/m, API, SHARD, NET),
  longTests('slow', /^import \{ LONG \}/m, COMMAND, CLIENT, ['src/apps/testing', 'src/services/registry']),
  featureFiles('growth'),
  featureFiles('mirror'),
  featureFiles('table'),
  featureFiles('tier'),
  slowFiles('together', /^features\/together\//, GROWTH, MIRROR, TABLE, TIER),
  slowFiles('registry', /^services\/registry\//, ['src/services/registry']),
  slowFiles('command', /^apps\/(cli|console)\//, COMMAND, ['src/apps/console']),
  slowFiles('libraries', /^apps\/(engine|node-api|testing)\//, CLIENT, ['src/apps/engine', 'src/apps/testing']),
  slowFiles('cluster', /^(multi-node|outage)\//, BROKER, CONTROLLER, REPLICATION, BALANCE, COMMAND),
  slowFiles('connections', /^(base|server)\//, NET),
  clients('plain', 'all', API, GROUPS),
  clients('secure', 'secure', SECURITY),
  clients('kafka-tools', 'kafka-tools', API, GROUPS),
  files('bench', ['bench/'], ['bench']),
  { name: 'sanitizers', command: [process.execPath, 'scripts/build-sanitized.mjs', '--test'], folders: NATIVE },

  simulation('storage', ['simulation/storage/'], STORAGE, CLEANER, RELOCATION),
  simulation(
    'shards',
    ['compaction', 'power-cut', 'retention', 'sleeping-logs', 'stragglers'].map((name) => `simulation/${name}.test.ts`),
    STORAGE,
    CLEANER,
  ),
  simulation('quorum', ['simulation/quorum/', 'simulation/quorum-nodes/'], RAFT),
  simulation(
    'replication',
    ['simulation/replication/', 'cluster/replication/isr-histories.test.ts'],
    REPLICATION,
    CONTROLLER,
  ),
  simulation('cluster', ['simulation/cluster/cluster.test.ts'], SHARD, REPLICATION),
  simulation('damage', ['simulation/cluster/damage.test.ts'], REPAIR),
  simulation('growth', ['features/growth/simulation/'], GROWTH),
  simulation(
    'groups',
    ['groups', 'consumer-groups', 'conversions'].map((name) => `simulation/${name}.test.ts`),
    GROUPS,
  ),
  simulation('transactions', ['simulation/transactions/'], TRANSACTIONS),
  simulation('share-groups', ['simulation/share-groups/'], SHARE),
  simulation('balance', ['simulation/balance/'], BALANCE),
  simulation('mirror', ['features/mirror/simulation/'], MIRROR),
  simulation('tiering', ['features/tier/simulation/', 'features/tier/damaged-restore.test.ts'], TIER),
  simulation('client', ['simulation/client/'], CLIENT),
]
