// The checks of the chart that start no pod.
import type { Report } from '../lib/verify.ts'
import { CHART, helm, type Manifest, validated } from './helm.ts'

const REQUIRED = { image: { repository: 'registry.example.com/millrace' }, allowAnonymous: true }
const SECURED = {
  allowAnonymous: false,
  metrics: { tokenSecret: 'metrics' },
  tls: { secret: 'tls' },
  users: { secret: 'users', names: ['admin', 'alice'], superUsers: ['admin'] },
}

const EVERYTHING = {
  ...SECURED,
  image: { ...REQUIRED.image, tag: '1', pullSecrets: ['registry'] },
  replicas: 7,
  controllers: 5,
  clusterId: '5L6g3nShT-eMCtK--X86sw',
  settings: {
    'log.retention.ms': 604_800_000,
    'auto.create.topics.enable': false,
    'min.insync.replicas': 3,
    'millrace.schema.registry.listener': ':8081',
  },
  env: [{ name: 'KAFKA_MILLRACE_HTTP_TOKEN', valueFrom: { secretKeyRef: { name: 'console', key: 'token' } } }],
  storage: { size: '1Ti', className: 'fast' },
  racks: { fromZones: true },
  external: {
    type: 'LoadBalancer',
    host: 'k{id}.example.com',
    annotations: { a: '{id}' },
    sourceRanges: ['10.0.0.0/8'],
  },
  metrics: { tokenSecret: 'metrics', serviceMonitor: { enabled: true, labels: { release: 'prometheus' } } },
  tls: { secret: 'tls', ca: { configMap: 'trust', key: 'bundle.pem' } },
  serviceAccount: { create: true, annotations: { role: 'tier' } },
  networkPolicy: { clients: [{ namespaceSelector: { matchLabels: { team: 'shop' } } }] },
  envFrom: [{ secretRef: { name: 'bucket' } }],
  extraVolumes: [{ name: 'tier', persistentVolumeClaim: { claimName: 'tier' } }],
  extraVolumeMounts: [{ name: 'tier', mountPath: '/tier' }],
  labels: { team: 'data' },
  podLabels: { team: 'logs', mesh: 'off' },
  podAnnotations: { team: 'data' },
  priorityClassName: 'high',
  nodeSelector: { disk: 'nvme' },
  tolerations: [{ key: 'dedicated', operator: 'Exists' }],
  antiAffinity: 'preferred',
}

const VALID = {
  'the defaults': {},
  'one pod': { replicas: 1, controllers: 1 },
  'TLS alone, with node ports': {
    tls: SECURED.tls,
    metrics: SECURED.metrics,
    external: { type: 'NodePort', allowAnonymous: true },
  },
  'a public certificate': { tls: { secret: 'tls', ca: { system: true } }, metrics: EVERYTHING.metrics },
  'an authority in another secret': { tls: { secret: 'tls', ca: { secret: 'ca' } }, metrics: EVERYTHING.metrics },
  everything: EVERYTHING,
}

const INVALID: readonly (readonly [values: object, message: string])[] = [
  [{ image: { repository: '' } }, 'image.repository is required'],
  [{ replica: 5 }, "'replica' not allowed"],
  [{ replicas: 0 }, '/replicas'],
  [{ controllers: 2 }, '/controllers'],
  [{ clusterId: 'mine' }, '/clusterId'],
  [{ storage: { size: '20GB' } }, '/storage/size'],
  [{ replicas: 2 }, 'replicas is less than controllers'],
  [{ controllers: 1 }, 'need 3 or 5 controllers'],
  [{ settings: { 'log.dirs': '/data' } }, 'settings has log.dirs'],
  [{ settings: { listeners: 'PLAINTEXT://:9092' } }, 'settings has listeners'],
  [{ settings: { num: { partitions: 3 } } }, '/settings/num'],
  [{ tls: { ca: { secret: 'ca' } } }, 'tls.ca needs tls.secret'],
  [{ ...SECURED, tls: { secret: 'tls', ca: { system: true } } }, 'could make a super user'],
  [{ networkPolicy: { enabled: false, clients: [{ podSelector: {} }] } }, 'need networkPolicy.enabled'],
  [{ podLabels: { 'app.kubernetes.io/name': 'x' } }, 'sets the label'],
  [{ extraVolumes: [{ name: 'data' }] }, 'volume named data'],
  [{ users: SECURED.users }, 'need tls.secret'],
  [{ ...SECURED, users: { secret: 'users' } }, 'need each other'],
  [{ ...SECURED, users: { ...SECURED.users, superUsers: ['root'] } }, 'users.superUsers has root'],
  [{ ...SECURED, users: { secret: 'users', names: ['a" b'] } }, '/users/names/0'],
  [{ ...SECURED, metrics: {} }, 'needs metrics.tokenSecret'],
  [{ tls: SECURED.tls }, 'needs metrics.tokenSecret'],
  [{ settings: { 'authorizer.class.name': 'any' } }, 'needs metrics.tokenSecret'],
  [{ allowAnonymous: false }, 'accept that with allowAnonymous'],
  [{ ...SECURED, users: {} }, 'accept that with allowAnonymous'],
  [{ external: { type: 'NodePort' } }, 'could do everything'],
  [{ ...SECURED, external: { type: 'LoadBalancer', host: 'example.com' } }, 'needs {id}'],
  [
    { ...SECURED, external: { type: 'NodePort', sourceRanges: ['10.0.0.0/8'] } },
    'only with external.type=LoadBalancer',
  ],
]

const flagsOf = (values: object) => ['--set-json', JSON.stringify({ ...REQUIRED, ...values })]
const render = (values: object, release = 'logs') => helm('template', release, CHART, ...flagsOf(values))
const failureOf = (attempt: Promise<unknown>) =>
  attempt.then(
    () => 'no failure',
    ({ message }: Error) => message,
  )

export async function chart({ check }: Report): Promise<void> {
  for (const [name, values] of Object.entries(VALID)) {
    await helm('lint', '--strict', CHART, ...flagsOf(values))
    const { length } = await validated(await render(values))
    check(length >= 5, `${name}: helm lint passes, and ${length} manifests pass their schemas`)
  }
  const plain = await render({})
  const [{ spec: policy }] = (await validated(plain)).filter(({ kind }) => kind === 'NetworkPolicy')
  const open = policy.ingress.flatMap(({ from, ports }: Manifest) =>
    from ? [] : ports.map(({ port }: Manifest) => port),
  )
  check(`${open}` === 'clients,http', `by default, other pods reach only these ports: ${open}`)
  check(
    plain === (await render({})) && !plain.includes('name: CLUSTER_ID'),
    'each rendering is the same, and has no cluster id',
  )
  const everything = await render(EVERYTHING)
  const lines = ['log.retention.ms=604800000', 'auto.create.topics.enable=false', 'min.insync.replicas=3']
  check(
    lines.every((line) => everything.includes(` ${line}\n`)),
    'settings keep their numbers and booleans, and override the defaults',
  )
  const parts = [
    'kind: NetworkPolicy',
    'ports: [{ port: 8081 }]',
    EVERYTHING.clusterId,
    'serviceAccountName: "logs-millrace"',
    'location=/etc/millrace/ca/bundle.pem',
    'claimName: tier',
    'team: logs',
  ]
  check(
    parts.every((part) => everything.includes(part)),
    'the policy, cluster id, account, authority, volumes and labels are rendered',
  )
  for (const field of ['readinessProbe', 'jobLabel']) {
    const message = await failureOf(validated(everything.replace(`${field}:`, `${field}s:`)))
    check(message.includes('exit 1'), `the schemas reject a misspelled ${field}`)
  }
  const wrong: string[] = []
  for (const [values, expected] of INVALID) {
    const message = await failureOf(render(values))
    if (!message.includes(expected)) wrong.push(`\n${JSON.stringify(values)}: ${message}`)
  }
  check(wrong.length === 0, `${INVALID.length} sets of invalid values fail with their cause${wrong.join('')}`)
  check((await failureOf(render({}, 'x'.repeat(40)))).includes('too long'), 'so does a name that is too long')
}
