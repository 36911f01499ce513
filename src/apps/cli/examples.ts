// The examples at the end of each command's `--help`. `orders` is a topic, `readers` a group, and `checkout-7` a
// transactional id.
import type { Command } from 'commander'

/** The key is the command's path below `millrace`. */
type Examples = Readonly<Record<string, readonly string[]>>

export const EXAMPLES: Examples = {
  '': ['millrace start', "echo 'a kettle' | millrace produce orders", 'millrace consume orders --from beginning'],
  start: [
    'millrace start',
    'millrace start server.properties',
    'millrace start -o listeners=PLAINTEXT://127.0.0.1:19092 -o log.dirs=/var/lib/millrace',
  ],
  produce: [
    "echo 'a kettle' | millrace produce orders",
    "echo 'customer-7:a kettle' | millrace produce orders --key-separator :",
    'millrace consume orders --until-end --json | millrace produce copies --json',
  ],
  consume: [
    "millrace consume orders copies --until 10 --format '%t,%o,%k,%s{hex}\\n'",
    'millrace consume orders:0 --from 2026-01-31T12:00:00Z --until-end --show offset,time,key',
    'millrace consume orders --group readers --json',
  ],
  perf: ['millrace perf produce load', 'millrace perf consume load'],
  'perf produce': [
    'millrace perf produce load --seconds 30 --warm-up 5',
    'millrace perf produce load --rate 10000 --record-bytes 100',
  ],
  'perf consume': ['millrace perf consume load', 'millrace perf consume load --from end --seconds 30'],
  'perf send': ['millrace perf send load --keys 100000', 'millrace perf send load --engine /var/tmp --in-flight 1'],
  'perf queue': ['millrace perf queue jobs', 'millrace perf queue jobs --force --concurrency 10 --prefetch 500'],
  status: [
    'millrace status',

    'millrace status --bootstrap broker-1:9092,broker-2:9092 --json',
  ],
  topic: ['millrace topic create orders --partitions 3', 'millrace topic describe orders'],
  'topic list': ['millrace topic list'],
  'topic hot': ['millrace topic hot orders', 'millrace topic hot orders --minutes 60'],
  'topic describe': ['millrace topic describe', 'millrace topic describe orders --json'],
  'topic create': [
    'millrace topic create orders --partitions 3',
    'millrace topic create orders --replication-factor 3 --config retention.ms=86400000',
  ],
  'topic alter': ['millrace topic alter orders --partitions 6'],
  'topic delete-records': [
    'millrace topic delete-records orders --all',
    'millrace topic delete-records orders:0,1 --before 4711',
  ],
  'topic accept-loss': ['millrace topic accept-loss --all --dry-run', 'millrace topic accept-loss orders:0'],
  'topic delete': ['millrace topic delete orders'],
  config: ['millrace config describe --topic orders --all', 'millrace config set --topic orders retention.ms=86400000'],
  'config describe': ['millrace config describe --topic orders --all', 'millrace config describe --broker 1'],
  'config set': [
    'millrace config set --topic orders retention.ms=86400000 segment.bytes=104857600',
    'millrace config set --group workers share.auto.offset.reset=earliest',
  ],
  'config delete': ['millrace config delete --topic orders retention.ms'],
  apply: [
    'millrace apply topics.yaml',
    'millrace apply topics.yaml --dry-run --json',
    'millrace apply topics.yaml --yes --prune configs,acls',
  ],
  profile: ['millrace profile add staging --bootstrap broker-1:9092', 'millrace profile use staging'],
  'profile add': [
    'millrace profile add staging --bootstrap broker-1:9092',
    'millrace profile add production --from secure/admin.properties',
  ],
  'profile list': ['millrace profile list'],
  'profile use': ['millrace profile use staging', 'millrace profile use default'],
  'profile delete': ['millrace profile delete staging'],
  group: ['millrace group describe readers', 'millrace group watch readers'],
  'group list': ['millrace group list', 'millrace group list --state Stable,Empty'],
  'group describe': ['millrace group describe readers', 'millrace group describe readers --members'],
  'group history': ['millrace group history readers'],
  'group watch': ['millrace group watch readers --interval 5'],
  'group reset-offsets': [
    'millrace group reset-offsets readers --topic orders --to-earliest --dry-run',
    'millrace group reset-offsets readers --topic orders:0 --to-offset 4711',
    'millrace group reset-offsets readers --topic orders --to-datetime 2026-01-31T12:00:00Z',
  ],
  'group redrive': ['millrace group redrive workers --dry-run', 'millrace group redrive workers'],
  'group delete': ['millrace group delete readers'],
  'group delete-offsets': ['millrace group delete-offsets readers --topic orders'],
  transaction: ['millrace transaction list', 'millrace transaction abort checkout-7'],
  'transaction list': ['millrace transaction list', 'millrace transaction list --topic orders'],
  'transaction describe': ['millrace transaction describe checkout-7'],
  'transaction abort': [
    'millrace transaction abort checkout-7',
    'millrace transaction abort --topic orders:0 --start-offset 4711',
  ],
  acl: ['millrace acl add --principal User:alice --producer --topic orders', 'millrace acl list'],
  'acl add': [
    'millrace acl add --principal User:alice --operation Read --topic orders',
    'millrace acl add --principal User:alice --consumer --topic shop. --group shop. --prefixed',
    'millrace acl add --deny --principal User:bob --host 10.0.0.7 --operation All --cluster',
  ],
  'acl remove': [
    'millrace acl remove --principal User:alice --operation Read --topic orders',
    'millrace acl remove --deny --principal User:bob --host 10.0.0.7 --operation All --cluster',
  ],
  'acl list': ['millrace acl list', 'millrace acl list --principal User:alice --topic orders --json'],
  user: ['millrace user add alice', 'millrace user list'],
  'user add': [
    'millrace user add alice',
    'millrace user add alice --save-to alice.properties',
    'millrace user add alice --replace --password-file /run/secrets/alice',
  ],
  'user delete': ['millrace user delete alice'],
  'user logout': ['millrace user logout alice'],
  'user list': ['millrace user list'],
  quota: ['millrace quota set --user alice producer_byte_rate=5000000', 'millrace quota list'],
  'quota set': [
    'millrace quota set --user alice producer_byte_rate=5000000 consumer_byte_rate=10000000',
    'millrace quota set --default-user --client-id backfill request_percentage=50',
    'millrace quota set --default-ip connection_creation_rate=100',
  ],
  'quota delete': ['millrace quota delete --user alice producer_byte_rate', 'millrace quota delete --default-ip'],
  'quota list': ['millrace quota list', 'millrace quota list --user alice --json'],
  tls: ['millrace tls init node-1 node-2 node-3', 'millrace tls renew'],
  'tls init': [
    'millrace tls init node-1 node-2 node-3',
    'millrace tls init kafka.example.com,10.0.0.1 --days 90',
    'millrace tls init localhost --config-dir secure/node-1 --log-dir millrace-data',
  ],
  'tls add': ['millrace tls add node-4'],
  'tls client': ['millrace tls client billing'],
  'tls renew': ['millrace tls renew', 'millrace tls renew billing node-2 --days 90'],
  log: ['millrace log check ./millrace-data'],
  'log dump': [
    'millrace log dump ./millrace-data',
    'millrace log dump --records ./millrace-data/orders-0/00000000000000000000.log',
  ],
  'log check': ['millrace log check ./millrace-data', 'millrace log check /disk-2/millrace --first /disk-1/millrace'],
  format: [
    'millrace format --cluster-id 5L6g3nShT-eMCtK--X86sw --config server.properties',
    'millrace format --cluster-id 5L6g3nShT-eMCtK--X86sw --config server.properties --standalone',
  ],
  cluster: ['millrace cluster try', 'millrace cluster spread --replication-factor 3'],
  'cluster try': [
    'millrace cluster try',
    'millrace cluster try --secure --nodes 5 --port 19092 --data ./cluster',
    'millrace cluster try -o millrace.http.listener=127.0.0.1:9644',
  ],
  'cluster spread': ['millrace cluster spread', 'millrace cluster spread --replication-factor 3'],
  'cluster balance': ['millrace cluster balance', 'millrace cluster balance pause', 'millrace cluster balance resume'],
  'cluster can-stop': ['millrace cluster can-stop 3', 'millrace cluster can-stop 3 --wait 300'],
  'cluster drain': ['millrace cluster drain 3'],
  'cluster undrain': ['millrace cluster undrain 3'],
  'cluster connections': ['millrace cluster connections'],
  'cluster remove': ['millrace cluster remove 3'],
  'cluster rescue': ['millrace cluster rescue server.properties'],
  'cluster reassign': ['millrace cluster reassign orders:0 2,3,1'],
  'cluster moves': ['millrace cluster moves', 'millrace cluster moves --wait'],
  disk: ['millrace disk list', 'millrace disk empty /disk2/millrace --broker 3'],
  'disk list': ['millrace disk list --broker 3'],
  'disk move': ['millrace disk move orders 0 /disk2/millrace --broker 3'],
  'disk empty': ['millrace disk empty /disk2/millrace --broker 3', 'millrace disk empty /disk2/millrace --dry-run'],
  'disk cancel': ['millrace disk cancel --broker 3'],
  schema: ['millrace schema list', 'millrace schema register orders-value order.avsc'],
  'schema list': ['millrace schema list', 'millrace schema list orders-value --deleted'],
  'schema get': ['millrace schema get orders-value:1', 'millrace schema get --id 1'],
  'schema register': [
    'millrace schema register orders-value order.avsc',
    'millrace schema register sales-value sale.proto --reference money.proto=money',
  ],
  'schema check': ['millrace schema check orders-value order.avsc'],
  'schema delete': ['millrace schema delete orders-value:1', 'millrace schema delete orders-value --permanent'],
  feature: ['millrace feature list', 'millrace feature set eligible.leader.replicas.version=1'],
  'feature list': ['millrace feature list', 'millrace feature list --json'],
  'feature set': [
    'millrace feature set eligible.leader.replicas.version=1',
    'millrace feature set eligible.leader.replicas.version=0 --downgrade',
  ],
  doctor: ['millrace doctor', 'millrace doctor server.properties'],
  'build-addon': ['millrace build-addon'],
  bundle: ['millrace bundle server.properties --log /var/log/millrace.log'],
  completion: [
    'source <(millrace completion zsh)',
    'millrace completion bash > /etc/bash_completion.d/millrace',
    'millrace completion fish > ~/.config/fish/completions/millrace.fish',
  ],
}

/** Throws if a command has no example. */
export function addExamples(command: Command, all: Examples, words: readonly string[] = []): void {
  const path = words.join(' ')
  const examples = all[path]
  if (examples === undefined) throw new Error(`no example of millrace ${path}`)
  command.addHelpText('after', ['', 'Examples:', ...examples.map((each) => `  $ ${each}`)].join('\n'))
  for (const each of command.commands) addExamples(each, all, [...words, each.name()])
}
