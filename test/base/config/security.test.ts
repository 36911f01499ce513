// The settings of TLS, SASL and the authorizer, as a secured Kafka's server.properties and client.properties have them.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { describeSettings } from '../../../src/base/config/describe.ts'
import type { Environment } from '../../../src/base/config/environment.ts'
import { LOGIN_MODULES, STANDARD_AUTHORIZER } from '../../../src/base/config/security/classes.ts'
import { connectionSecurityOf } from '../../../src/base/config/security/client-properties.ts'
import { parseJaasFile, parseJaasText } from '../../../src/base/config/security/jaas.ts'
import { loadSettings, type SettingsError } from '../../../src/base/config/settings.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { seededIntegers } from '../../kit/random.ts'

const directory = temporaryDirectory('security')
afterAll(() => removeDirectory(directory))

const load = (overrides: readonly string[], environment: Environment = {}) => loadSettings({ overrides, environment })
const security = (...overrides: string[]) => load(overrides).settings.security
const variable = (text: string) => `$\{${text}}`

function problems(overrides: readonly string[], environment: Environment = {}): string {
  try {
    load(overrides, environment)
    return ''
  } catch (error) {
    return (error as SettingsError).problems.join('\n')
  }
}

function file(name: string, contents: string | Buffer): string {
  writeFileSync(join(directory, name), contents)
  return join(directory, name)
}

const { PLAIN, OAUTHBEARER, 'SCRAM-SHA-512': SCRAM } = LOGIN_MODULES
const KEYSTORE = 'ssl.keystore.location=/node.pem'
const TRUSTSTORE = 'ssl.truststore.location=/ca.pem'
const AUTHORIZER = `authorizer.class.name=${STANDARD_AUTHORIZER}`
const SSL = ['listeners=SSL://127.0.0.1:1', KEYSTORE]
const SASL = ['listeners=IN://127.0.0.1:1', 'listener.security.protocol.map=IN:SASL_PLAINTEXT']
const WITH_SCRAM = [...SASL, 'sasl.enabled.mechanisms=SCRAM-SHA-512']
const WITH_PLAIN = [...SASL, 'sasl.enabled.mechanisms=PLAIN']
const JWT = ['jwks.endpoint.url=https://id.test/keys', 'expected.issuer=id', 'expected.audience=a,b'].map(
  (each) => `sasl.oauthbearer.${each}`,
)
const WITH_OAUTH = [...SASL, 'sasl.enabled.mechanisms=OAUTHBEARER', ...JWT]
const CLUSTER = [
  'process.roles=broker',
  'controller.quorum.bootstrap.servers=127.0.0.1:9',
  'controller.listener.names=C',
  'listener.security.protocol.map=IN:SASL_PLAINTEXT,C:PLAINTEXT',
  'inter.broker.listener.name=IN',
]

test('a listener reads a setting with the prefix of the mechanism, then with its own, then without', () => {
  const { settings, warnings } = load([
    ...CLUSTER,
    'listeners=IN://127.0.0.1:1,OUT://127.0.0.1:2,MUTUAL://127.0.0.1:3',
    'listener.security.protocol.map=IN:SASL_SSL,OUT:SASL_SSL,MUTUAL:SSL,C:SASL_SSL',
    ...[
      KEYSTORE,
      TRUSTSTORE,
      'ssl.keystore.password=secret-1 ',
      'ssl.client.auth=required',
      'ssl.enabled.protocols=TLSv1.1,TLSv1.2',
    ],
    ...['listener.name.out.ssl.keystore.key=secret-2', 'listener.name.out.ssl.keystore.certificate.chain=chain'],
    ...['listener.name.in.ssl.client.auth=requested', 'listener.name.c.ssl.endpoint.identification.algorithm='],
    ...['sasl.enabled.mechanisms=SCRAM-SHA-512', 'listener.name.out.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256'],
    ...[
      'connections.max.reauth.ms=1',
      'listener.name.out.connections.max.reauth.ms=2',
      'listener.name.out.plain.connections.max.reauth.ms=3',
    ],
    ...['sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512', 'sasl.mechanism.controller.protocol=PLAIN'],
    `listener.name.in.scram-sha-512.sasl.jaas.config=${SCRAM} required username=node password="secret-3";`,
    `listener.name.c.plain.sasl.jaas.config=${PLAIN} required username=broker password="secret-4";`,
    `listener.name.out.plain.sasl.jaas.config=${PLAIN} required user_alice="secret-5";`,
    `sasl.jaas.config=${PLAIN} required user_ignored="secret-6";`,
    ...[AUTHORIZER, 'super.users=User:node; User:CN=a,O=b;', 'delegation.token.secret.key=secret-7 '],
  ])
  expect(settings.security).toMatchObject({
    listeners: {
      IN: {
        tls: {
          keystore: { location: resolve('/node.pem'), password: 'secret-1' },
          clientAuth: 'requested',
          protocols: ['TLSv1.2'],
        },
        sasl: { mechanisms: [{ name: 'SCRAM-SHA-512', reauthMs: 1, users: [] }] },
      },
      OUT: {
        tls: {
          keystore: { setting: 'listener.name.out.ssl.keystore', location: null, pem: 'secret-2\nchain' },
          clientAuth: 'none',
        },
        sasl: { mechanisms: [{ reauthMs: 3, users: [['alice', 'secret-5']] }, { reauthMs: 2 }] },
      },
      MUTUAL: { tls: { clientAuth: 'required', truststore: { location: resolve('/ca.pem') } }, sasl: null },
    },
    toBrokers: {
      tls: { checksHostName: true },
      login: { mechanism: 'SCRAM-SHA-512', username: 'node', password: 'secret-3' },
    },
    toControllers: { tls: { checksHostName: false }, login: { mechanism: 'PLAIN', username: 'broker' } },
    authorizer: { superUsers: ['User:node', 'User:CN=a,O=b'], allowsIfNoAcl: false },
  })
  expect(settings['delegation.token.secret.key']).toBe('secret-7')
  expect(warnings).toEqual(['settings of Kafka that have no effect here: sasl.jaas.config'])
  expect(JSON.stringify([settings.given, describeSettings(settings)])).not.toContain('secret-')
})

test('a single node takes its first listener for the inter-broker one, and needs no login; a node of a cluster needs both', () => {
  const { settings } = load(WITH_SCRAM)
  expect([settings['inter.broker.listener.name'], settings.security.toBrokers.login]).toEqual(['IN', null])
  expect(problems([...WITH_SCRAM, ...CLUSTER.slice(0, -1)])).toMatch('is PLAINTEXT, which is no advertised listener')
})

test.each([
  [['listeners=SSL://127.0.0.1:1'], 'listener SSL needs a certificate: set ssl.keystore.location'],
  [[...SSL, 'ssl.client.auth=requested'], 'ssl.client.auth=requested (-o) needs ssl.truststore.location'],
  [[...SSL, 'listener.name.SSL.ssl.client.auth=required'], 'write its prefix in lower case'],
  [[...SSL, 'ssl.keystore.key=x'], 'must not be set beside ssl.keystore.key'],
  [[...SSL, 'ssl.keystore.type=PKCS11'], 'is none of PEM, PKCS12, JKS'],
  [[...SSL, 'ssl.enabled.protocols=TLSv1'], 'has neither TLSv1.2 nor TLSv1.3'],
  [[...SSL, 'ssl.endpoint.identification.algorithm=none'], 'is neither https nor empty'],
  [
    [...SSL, TRUSTSTORE, 'ssl.client.auth=required', 'ssl.principal.mapping.rules=RULE:x'],
    'is neither DEFAULT nor RULE',
  ],
  [[...SSL, 'ssl.engine.factory.class=my.Class'], 'ssl.engine.factory.class=my.Class (-o) names a Java class'],
  [[...SSL, 'listener.name.ssl.principal.builder.class=my.Class'], 'names a Java class'],
  [[...SSL, 'client.quota.callback.class=my.Class'], 'names a Java class'],
  [
    ['authorizer.class.name=kafka.security.authorizer.AclAuthorizer'],
    `that millrace cannot run; it has ${STANDARD_AUTHORIZER}`,
  ],
  [[AUTHORIZER, 'super.users=User:a,User:b'], 'with semicolons between them'],
  [[AUTHORIZER, 'super.users=admin'], 'such as User:admin'],
  [[...SASL, 'sasl.enabled.mechanisms=PLAIN,GSSAPI'], 'asks for GSSAPI (Kerberos), which millrace does not have'],
  [[...SASL, 'sasl.enabled.mechanisms=plain'], 'choose among PLAIN, '],
  [
    [...WITH_PLAIN, `sasl.jaas.config=${PLAIN} required user_a=b;`],
    'add user_<name>="<password>" to listener.name.in.plain.sasl.jaas.config',
  ],
  [
    [...WITH_PLAIN, 'listener.name.in.plain.sasl.jaas.config=my.Module required user_a=b;'],
    'a login module that millrace cannot run',
  ],
  [[...WITH_SCRAM, 'listener.name.in.scram-sha-512.sasl.server.callback.handler.class=my.Class'], 'names a Java class'],
  [WITH_OAUTH.slice(0, -2), 'needs sasl.oauthbearer.expected.issuer, sasl.oauthbearer.expected.audience: '],
  [[...WITH_OAUTH, 'sasl.oauthbearer.jwks.endpoint.url=ftp://id.test'], 'is no https, http or file URL'],
  [
    [...WITH_OAUTH, 'sasl.oauthbearer.jwks.endpoint.url=https://a:b@id.test'],
    '=https://(hidden)@id.test (-o) must not have a user',
  ],
  [[...WITH_SCRAM, ...CLUSTER], 'sasl.mechanism.inter.broker.protocol=GSSAPI (default) asks for GSSAPI'],
  [
    [...WITH_SCRAM, ...CLUSTER, 'sasl.mechanism.inter.broker.protocol=PLAIN'],
    'is not in sasl.enabled.mechanisms of listener IN',
  ],
  [
    [...WITH_SCRAM, ...CLUSTER, 'sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512'],
    'scram-sha-512.sasl.jaas.config is not set',
  ],
  [
    [...WITH_OAUTH, ...CLUSTER, 'sasl.mechanism.inter.broker.protocol=OAUTHBEARER'],
    'millrace makes no unsigned tokens',
  ],
  [['millrace.http.listener=127.0.0.1:0', 'millrace.http.ssl=true'], 'or listener.name.http.ssl.keystore.location'],
  [['millrace.http.metrics.token=short'], '=(hidden) (-o) is not 16 to 1024'],
])('%j is refused', (overrides, words) => {
  expect(problems(overrides)).toContain(words)
})

test('settings that no listener needs stop no plaintext node, and are named in a warning', () => {
  const unused = [
    ...['ssl.engine.factory.class', 'principal.builder.class', 'client.quota.callback.class'].map(
      (key) => `${key}=my.Class`,
    ),
    ...['ssl.client.auth=required', 'ssl.principal.mapping.rules=(', 'sasl.enabled.mechanisms=GSSAPI', 'super.users=x'],
    ...['listener.name.plaintext.plain.sasl.jaas.config="', `ssl.key.password=${variable('vault:a:b')}`],
  ]
  const providers = [
    'config.providers=vault',
    'config.providers.vault.class=my.Class',
    'config.providers.vault.param.token=secret',
  ]
  const { warnings } = load([...unused, ...providers], {
    KAFKA_OPTS: '-Djava.security.auth.login.config=/no/such/file',
  })
  expect(warnings).toEqual([
    `settings of Kafka that have no effect here: ${unused.map((each) => each.split('=')[0]).join(', ')}`,
  ])
})

describe('open listeners', () => {
  const BOTH = ['listeners=PLAINTEXT://10.0.0.1:1,SSL://10.0.0.1:2', KEYSTORE, TRUSTSTORE]
  const MUTUAL = 'ssl.client.auth=required'

  test.each([
    [['listeners=PLAINTEXT://10.0.0.1:1'], ['PLAINTEXT'], 'without encryption or authentication'],
    [
      ['listeners=SSL://10.0.0.1:1', KEYSTORE],
      ['SSL'],
      'SSL://10.0.0.1:1 is open beyond this machine, without authentication',
    ],
    [[...BOTH, MUTUAL, 'millrace.insecure.listeners=plaintext'], ['PLAINTEXT'], 'PLAINTEXT://10.0.0.1:1 is open'],
    [[...BOTH, MUTUAL, 'listeners=PLAINTEXT://127.0.0.1:1,SSL://10.0.0.1:2'], [], ''],
    [[...BOTH, AUTHORIZER], [], ''],
    [
      [...WITH_OAUTH, 'listeners=IN://10.0.0.1:1'],
      [],
      'has OAUTHBEARER without TLS: tokens cross the network in the clear',
    ],
    [[...WITH_OAUTH, 'sasl.oauthbearer.jwks.endpoint.url=http://id.test'], [], 'can forge tokens'],
    [[...WITH_SCRAM, 'listeners=IN://10.0.0.1:1', 'millrace.security.required=true'], [], ''],
  ])('%j leaves %j open', (overrides, open, warning) => {
    const { settings, warnings } = load(overrides)
    expect(settings.security.openListeners).toEqual(open)
    expect(warnings.filter((line) => !line.includes('no effect'))).toEqual(
      warning === '' ? [] : [expect.stringContaining(warning)],
    )
  })

  test.each([
    [BOTH, 'secures SSL, but anybody who reaches PLAINTEXT://10.0.0.1:1 may do everything'],
    [[...BOTH, MUTUAL, AUTHORIZER, 'super.users=User:ANONYMOUS'], 'millrace.insecure.listeners=PLAINTEXT'],
    [[...BOTH, MUTUAL, AUTHORIZER, 'allow.everyone.if.no.acl.found=true'], 'millrace.insecure.listeners=PLAINTEXT'],
    [
      [
        ...SSL,
        TRUSTSTORE,
        MUTUAL,
        'listeners=SSL://10.0.0.1:1,C://10.0.0.1:2',
        'controller.listener.names=C',
        'controller.quorum.voters=1@10.0.0.1:2',
      ],
      'anybody who reaches C://10.0.0.1:2',
    ],
    [
      ['millrace.security.required=true', 'millrace.insecure.listeners=PLAINTEXT'],
      'forbids PLAINTEXT://127.0.0.1:9092',
    ],
    [
      [
        ...WITH_SCRAM,
        'millrace.security.required=true',
        'millrace.http.listener=:1',
        'millrace.http.metrics.public=true',
      ],
      'without millrace.http.ssl=true and millrace.http.metrics.token',
    ],
  ])('%j is refused', (overrides, words) => {
    expect(problems(overrides)).toContain(words)
  })

  test('the HTTP port has its own stores, and never asks for certificates', () => {
    const { http } = security(
      'millrace.http.listener=:1',
      'millrace.http.ssl=true',
      KEYSTORE,
      MUTUAL,
      'listener.name.http.ssl.keystore.location=/web.pem',
    )
    expect(http).toMatchObject({ keystore: { location: resolve('/web.pem') }, clientAuth: 'none' })
  })
})

describe('JAAS', () => {
  test("a text has Java's escapes, quotes and comments", () => {
    const [module] = parseJaasText(
      `a.B /* x="1"; */ REQUIRED // y=2\n a="q\\"\\\\\\n\\101" b = 'it"s;//' user_c-d.é=w0rd "user_e@f"="";`,
    )
    expect(Object.fromEntries(module!.options)).toEqual({
      a: 'q"\\\nA',
      b: 'it"s;//',
      'user_c-d.é': 'w0rd',
      'user_e@f': '',
    })
  })

  test.each([
    ['M required password="hush"', 'expected an option or the closing semicolon at line 1, column 27'],
    ['M password="hush";', 'expected required, requisite'],
    ['M required\npassword="hush;\n', 'expected the closing quote at line 2'],
    ['M required password=hush!hush;', 'expected an option'],
    ['M required password=“hush”;', 'expected a straight quote'],
    ['# hush\nM required;', 'a comment begins with //'],
    ['M required /* hush', 'a comment is not closed'],
  ])('%j is refused without showing a word of it', (text, words) => {
    expect(() => parseJaasText(text)).toThrow(words)
    expect(problems([...WITH_PLAIN, `listener.name.in.plain.sasl.jaas.config=${text}`])).not.toContain('hush')
  })

  test("a file is named by KAFKA_OPTS, and a listener's own section and text come first", () => {
    const section = (name: string, user: string) =>
      `${name} {\r\n ${SCRAM} required;\r\n ${PLAIN} required user_${user}="x";\r\n};\r\n`
    const usersOf = (text: string, ...overrides: string[]) => {
      const environment = {
        KAFKA_OPTS: `-Xmx1g -Djava.security.auth.login.config="${file('my jaas.conf', `\ufeff${text}`)}" -Dx=y`,
      }
      return load(
        [...WITH_PLAIN, ...overrides],
        environment,
      ).settings.security.listeners.IN!.sasl!.mechanisms[0]!.users.map(([name]) => name)
    }
    const common = section('KafkaServer', 'all') + section('KafkaClient', 'no')
    expect(usersOf(common)).toEqual(['all'])
    expect(usersOf(common + section('in.KafkaServer', 'own'))).toEqual(['own'])
    expect(usersOf(common, `listener.name.in.plain.sasl.jaas.config=${PLAIN} required user_text=x;`)).toEqual(['text'])
    expect(() => usersOf(common.slice(0, -3))).toThrow(
      /jaas.conf \(KAFKA_OPTS\) cannot be used: expected a semicolon after the section at line 8/,
    )
    expect(() => usersOf(common.replace('"x"', `"${variable('secret')}"`))).toThrow('names a system property of Java')
  })

  test('lines of JAAS or PEM that lack their backslash are not shown as unknown settings', () => {
    const text =
      'sasl.jaas.config=M required\n user_alice="hush"\n username="a" password="hush";\nMIGHAgEAMBMGByqGSM49hushAwEHBG0wawIBAQQg\n'
    const { warnings } = loadSettings({ file: file('server.properties', text), overrides: [] })
    expect([warnings.length, warnings.join().includes('hush')]).toEqual([4, false])
  })

  test('a damaged file gives a result or an error with its place, without a secret', () => {
    const seed = Number(process.env.SEED ?? Date.now() % 1e9)
    const below = seededIntegers(seed)
    const marks = [...'"\'\\;={}/*\n é“\0', '/*', '//', 'hush']
    for (let round = 0; round < Number(process.env.ROUNDS ?? 2000); round++) {
      const characters = [...'KafkaServer { M required /* hush */ hush="hush\\"" user_hush=hush; // hush\n};']
      for (let changes = 1 + below(4); changes > 0; changes--)
        characters.splice(below(characters.length), below(3), marks[below(marks.length)]!)
      try {
        parseJaasFile(characters.join(''))
      } catch (error) {
        expect((error as Error).message, `SEED=${seed}`).toMatch(
          /^(?!.*hush)(expected|a comment|a section).* at line \d+, column \d+$/,
        )
      }
    }
  })
})

describe('config providers', () => {
  const PROVIDERS = [
    'config.providers=file,dir,env',
    ...Object.entries({ file: 'File', dir: 'Directory', env: 'EnvVar' }).map(
      ([name, kind]) => `config.providers.${name}.class=org.apache.kafka.common.config.provider.${kind}ConfigProvider`,
    ),
  ]

  test('they resolve variables in the file, the options and the environment, once, and no secret shows', () => {
    file('password', 'hush-1\n\n')
    const jaas = `${PLAIN} required user_a="${variable(`dir:${directory}:password`)}" user_b="${variable('env:B')}";`
    const { settings, warnings, notes } = loadSettings({
      file: file(
        'providers.properties',
        [...PROVIDERS, ...WITH_PLAIN, `num.partitions=${variable('env:COUNT')}`].join('\n'),
      ),
      overrides: [`delegation.token.secret.key=${variable(`file:${file('secrets', 'key = hush-2')}:key`)}`],
      environment: {
        COUNT: '7',
        B: `hush-${variable('env:COUNT')}`,
        KAFKA_LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG: jaas,
      },
    })
    expect(settings.security.listeners.IN!.sasl!.mechanisms[0]!.users).toEqual([
      ['a', 'hush-1'],
      ['b', `hush-${variable('env:COUNT')}`],
    ])
    expect([settings['num.partitions'], settings['delegation.token.secret.key'], warnings]).toEqual([7, 'hush-2', []])
    expect(JSON.stringify([settings.given, notes])).not.toContain('hush')
    expect(problems([...PROVIDERS, `num.partitions=${variable('env:B')}`], { B: 'hush' })).toBe(
      `num.partitions=${variable('env:B')} (-o) is not a whole number (INT)`,
    )
  })

  test('a variable that has no value, or is not allowed, stops the start', () => {
    mkdirSync(join(directory, 'allowed'))
    symlinkSync(file('outside', 'a=b'), join(directory, 'allowed', 'link'))
    const limits = [
      `config.providers.file.param.allowed.paths=${directory}/allowed`,
      'config.providers.env.param.allowlist.pattern=MY_.*',
    ]
    const problemOf = (text: string) =>
      problems([...PROVIDERS, ...limits, ...SSL, `ssl.key.password=${variable(text)}`], { OTHER: 'x' })
    expect(problemOf('env:MY_KEY')).toBe(
      'ssl.key.password=(hidden) (-o) has a variable that cannot be resolved: the environment has no MY_KEY',
    )
    expect(problemOf('env:OTHER')).toMatch('allowlist.pattern does not allow OTHER')
    expect(problemOf(`file:${directory}/allowed/link:a`)).toMatch('allowed.paths does not allow')
    expect(problemOf(`dir:${directory}/allowed:../outside`)).toMatch('is not the name of a file')
    expect(problemOf('vault:a:b')).toMatch('its provider is not in config.providers')
  })
})

describe('a client.properties', () => {
  const client = (...lines: string[]) =>
    connectionSecurityOf(
      lines.map((line, index) => ({
        key: line.split('=')[0]!,
        text: line.slice(line.indexOf('=') + 1),
        source: `file:${index + 1}`,
      })),
      {},
    )
  const LOGIN = ['security.protocol=sasl_ssl', 'sasl.mechanism=SCRAM-SHA-512']

  test('it has TLS and a login by its protocol', () => {
    expect(client(TRUSTSTORE)).toEqual({ tls: null, login: null })
    expect(
      client(...LOGIN, `sasl.jaas.config=${SCRAM} required username="a" password="b" tokenauth=true;`),
    ).toMatchObject({
      tls: { keystore: null, truststore: null, checksHostName: true },
      login: { mechanism: 'SCRAM-SHA-512', username: 'a', password: 'b', isDelegationToken: true },
    })
    const oauth = ['sasl.mechanism=OAUTHBEARER', 'sasl.oauthbearer.token.endpoint.url=https://id.test/token']
    expect(
      client(...LOGIN, ...oauth, `sasl.jaas.config=${OAUTHBEARER} required clientId=a clientSecret=b scope=c;`).login,
    ).toEqual({
      mechanism: 'OAUTHBEARER',
      tokenUrl: 'https://id.test/token',
      clientId: 'a',
      clientSecret: 'b',
      scope: 'c',
    })
  })

  test.each([
    [['security.protocol=TLS'], 'security.protocol=TLS (file:1) is none of'],
    [['security.protocol=SASL_SSL'], '(file:1) needs sasl.mechanism'],
    [[...LOGIN, 'sasl.mechanism=GSSAPI'], '(file:3) asks for GSSAPI'],
    [
      [...LOGIN, `sasl.jaas.config=${SCRAM} required username=a;`],
      'sasl.jaas.config=(hidden) (file:3) needs username="…" and password="…"',
    ],
  ])('%j is refused with its line', (lines, words) => {
    expect(() => client(...lines)).toThrow(words)
  })
})

describe('no setting of TLS or SASL is dropped in silence', () => {
  test('an empty variable means what it does in a file, or gets a warning', () => {
    const { settings, warnings } = load([...SSL, TRUSTSTORE], {
      KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: '',
      KAFKA_LISTENER_NAME_SSL_SSL_TRUSTSTORE_LOCATION: '',
      KAFKA_SSL_CLIENT_AUTH: '',
    })
    expect(settings.security.toBrokers.tls).toMatchObject({ checksHostName: false, truststore: null })
    expect(settings.security.listeners.SSL!.tls!.checksHostName).toBe(false)
    expect(warnings).toContain('KAFKA_SSL_CLIENT_AUTH is empty, so it counts as not set')
  })

  test("the official images' variables name stores, and files with passwords", () => {
    const environment = {
      KAFKA_LISTENERS: 'SSL://127.0.0.1:1',
      KAFKA_SSL_KEYSTORE_FILENAME: file('node.jks', ''),
      KAFKA_SSL_KEYSTORE_CREDENTIALS: file('store-password', 'one\n'),
      KAFKA_SSL_KEY_CREDENTIALS: file('key-password', 'two\r\n'),
      KAFKA_SSL_TRUSTSTORE_FILENAME: file('ca.jks', ''),
      KAFKA_SSL_TRUSTSTORE_CREDENTIALS: file('trust-password', 'three'),
    }
    expect(load([], environment).settings.security.toBrokers.tls).toMatchObject({
      keystore: { location: join(directory, 'node.jks'), password: 'one', keyPassword: 'two' },
      truststore: { location: join(directory, 'ca.jks'), password: 'three' },
    })
    expect(load([], { ...environment, KAFKA_SSL_KEY_PASSWORD: 'four' }).warnings).toEqual([
      'ssl.key.password=(hidden) (KAFKA_SSL_KEY_CREDENTIALS) is overruled by ssl.key.password=(hidden) (KAFKA_SSL_KEY_PASSWORD)',
    ])
    const problem = problems([], { ...environment, KAFKA_SSL_KEY_CREDENTIALS: join(directory, 'planted') })
    expect(problem).toContain('(KAFKA_SSL_KEY_CREDENTIALS) must name a file in /etc/kafka/secrets')
    expect(problem).not.toContain('planted')
  })

  test.each([
    ['SASL__SSL', 'SCRAM___SHA___512'],
    ['SASL__SSL', 'SCRAM-SHA-512'],
    ['SASL_SSL', 'SCRAM_SHA_512'],
  ])('a variable may spell its prefixes as %s and %s', (listener, mechanism) => {
    const { settings } = load(
      ['listeners=SASL_SSL://127.0.0.1:1', 'sasl.enabled.mechanisms=SCRAM-SHA-512', KEYSTORE, TRUSTSTORE],
      {
        [`KAFKA_LISTENER_NAME_${listener}_SSL_CLIENT_AUTH`]: 'required',
        [`KAFKA_LISTENER_NAME_${listener}_${mechanism}_CONNECTIONS_MAX_REAUTH_MS`]: '7',
      },
    )
    expect(settings.security.listeners.SASL_SSL).toMatchObject({
      tls: { clientAuth: 'required' },
      sasl: { mechanisms: [{ reauthMs: 7 }] },
    })
  })

  test('other variables, properties of Java and JAAS options are named without their values', () => {
    const jaas = `listener.name.in.oauthbearer.sasl.jaas.config=${OAUTHBEARER} required ssl.truststore.location="/ca.pem" ssl.provider=x requiredScope=x;`
    const { settings, warnings } = load([...WITH_OAUTH, jaas], {
      KAFKA_OPTS: '-Djavax.net.ssl.trustStorePassword=planted',
      KAFKA_CLIENT_PASSWORDS: 'planted',
      KAFKA_TLS_SERVICE_HOST: '10.0.0.1',
    })
    expect(settings.security.listeners.IN!.sasl!.mechanisms[0]!.jwt!.issuerTls!.truststore!.location).toBe(
      resolve('/ca.pem'),
    )
    expect(warnings).toEqual([
      '-Djavax.net.ssl.trustStorePassword (KAFKA_OPTS) is for Java, and has no effect: use the ssl.* settings',
      'KAFKA_CLIENT_PASSWORDS is no setting, and has no effect on TLS or SASL',
      'the JAAS option "requiredScope" has no effect on OAUTHBEARER',
      'the JAAS option "ssl.provider" has no effect on OAUTHBEARER',
    ])
  })

  test('a client names those that its protocol does not use', () => {
    const entries = Object.entries({
      'security.protocol': 'SSL',
      'ssl.curves.list': 'X25519',
      'sasl.mechanism': 'PLAIN',
    })
    const warnings: string[] = []
    connectionSecurityOf(
      entries.map(([key, text]) => ({ key, text, source: 'file' })),
      {},
      (line) => warnings.push(line),
    )
    expect(warnings).toEqual([
      'these settings have no effect with security.protocol=SSL (file): ssl.curves.list, sasl.mechanism',
    ])
  })
})
