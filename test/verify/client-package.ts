// Does the packed client work alone? It is installed with npm and with pnpm as docs/install.md says, and runs the
// manual's first program, every codec, each kind of schema, mutual TLS and SASL against a broker.
//
//   npm run verify -- client-package [--small]     needs the npm registry
//
// Without `--small` it also packs and installs the whole package, and compares the sizes.
import { createPrivateKey } from 'node:crypto'
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Broker, Engine } from '../apps/node-api/package.ts'
import { Page, parseBlocks } from '../docs/manual.ts'
import { PASSWORDS, TestAuthority } from '../kit/certificates.ts'
import { runToEnd } from '../kit/run.ts'
import { addCommand, installScriptsIn, newProject } from './lib/package-managers.ts'
import { megabytes, type Report, ROOT, verify } from './lib/verify.ts'
import { installTarball } from './node-api/tarball.ts'

/** This is about a third of what the whole package takes. The full run compares the two. */
const INSTALLED_BYTES_MAX = 20e6
const INSTALL_SECONDS = 600
const SCHEMAS = {
  AVRO: JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'item', type: 'string' }] }),
  JSON: JSON.stringify({ type: 'object', properties: { item: { type: 'string', pattern: '^a ' } } }),
  PROTOBUF: 'syntax = "proto3"; message Order { string item = 1; }',
}
const install = new Page('docs/install.md')

await verify('client-package', {}, async ({ small }, report) => {
  const { directory, check, say } = report
  // The page's projects lie beside the clone.
  mkdirSync(join(directory, 'millrace'))
  await runToEnd([process.execPath, join(ROOT, 'scripts/pack-client.mjs'), join(directory, 'millrace')])

  let clientBytes = 0
  for (const manager of ['npm', 'pnpm'] as const) {
    const add = async (cwd: string, [line]: readonly string[]) => {
      const packages = line!.replace(/^npm install | +#.*/g, '').split(' ')
      await runToEnd([...addCommand(manager), ...packages], { cwd, timeoutSeconds: INSTALL_SECONDS })
    }
    const alone = newProject(directory, manager)
    await add(alone, install.lines('The client alone'))
    const bytes = await installedBytesOf(alone)
    if (manager === 'npm') clientBytes = bytes
    check(bytes <= INSTALLED_BYTES_MAX, `${manager}: the client takes ${megabytes(bytes)}`)
    checkPlain(manager, alone, report)
    await checkFirstProgram(manager, alone, 'millrace-client', report)
    await checkFeatures(manager, alone, report)
    await checkTypes(manager, alone, report)

    const renamed = newProject(directory, `${manager}-renamed`)
    await add(renamed, install.lines('The client alone', 1))
    await checkFirstProgram(manager, renamed, 'millrace/client', report)

    await add(alone, install.lines('The client alone', 2))
    await checkFeatures(`${manager}, with the add-ons`, alone, report)
  }
  if (small) return

  const whole = newProject(directory, 'whole')
  await installTarball(whole)
  const wholeBytes = await installedBytesOf(whole)
  say(`npm: the whole package takes ${megabytes(wholeBytes)}`)
  check(clientBytes * 3 <= wholeBytes, 'the client takes at most a third of that')
})

async function installedBytesOf(project: string): Promise<number> {
  return Number.parseInt(await runToEnd(['du', '-sk', 'node_modules'], { cwd: project }), 10) * 1024
}

function checkPlain(manager: string, project: string, { check }: Report): void {
  const paths = readdirSync(join(project, 'node_modules'), { recursive: true, encoding: 'utf8' })
  const found = [...paths.filter((path) => path.endsWith('.node')), ...installScriptsIn(project)]
  check(found.length === 0, `${manager}: no package has an add-on or an install script ${found.join(' ')}`.trim())
}

async function checkFirstProgram(manager: string, cwd: string, name: string, { check }: Report): Promise<void> {
  const [program, command] = parseBlocks('docs/node-client.md').filter(({ heading }) => heading === 'Produce')
  const broker = await Broker.start({ memory: true })
  const source = program!.lines.join('\n').replace('127.0.0.1:9092', broker.bootstrap).replace('millrace/client', name)
  writeFileSync(join(cwd, 'produce.mjs'), source)
  const output = await runToEnd([process.execPath, 'produce.mjs'], { cwd }).finally(() => broker.close())
  check(output.trim() === command!.output, `${manager}: the manual's first program runs, and imports ${name}`)
}

async function checkFeatures(manager: string, cwd: string, { check }: Report): Promise<void> {
  const authority = new TestAuthority()
  const mutual = { ...authority.brokerSettings('SASL_SSL'), 'listener.name.sasl_ssl.ssl.client.auth': 'required' }
  const secured = await Broker.start({ memory: true, settings: mutual })
  const { cert, key } = authority.issue('admin')
  const passphrase = 'of the key'
  const encrypted = createPrivateKey(key).export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase })
  const settings = { 'millrace.schema.registry.listener': '127.0.0.1:0' }
  const plain = await Engine.open({ memory: true, listeners: 'PLAINTEXT://127.0.0.1:0', settings })
  for (const [schemaType, schema] of Object.entries(SCHEMAS)) {
    await fetch(`${plain.schemaRegistryUrl}/subjects/${schemaType}-value/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schemaType, schema }),
    })
  }
  const given = JSON.stringify({
    exports: Object.keys(await import(join(ROOT, 'dist/esm/client.js'))),
    schemaTypes: Object.keys(SCHEMAS),
    plain: { bootstrap: plain.bootstrap, registry: plain.schemaRegistryUrl },
    secured: {
      bootstrap: `localhost:${secured.port}`,
      tls: { ca: authority.issuer.cert, cert, key: encrypted, passphrase },
      sasl: { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin },
    },
  })
  copyFileSync(new URL('./client-package/features.cjs', import.meta.url), join(cwd, 'features.cjs'))
  // Without this flag Node gives `require` the ES modules too.
  const flags = { import: [], require: ['--no-experimental-require-module'] }
  for (const [way, flag] of Object.entries(flags)) {
    const output = await runToEnd([process.execPath, ...flag, 'features.cjs', way, given], { cwd })
    check(output === 'all work\n', `${manager}: by ${way} it has all exports, codecs, schemas, TLS and SASL`)
  }
  await Promise.all([secured.close(), plain.close(), authority.remove()])
}

/** The declarations are checked too, so a file that the package lacks is an error. */
async function checkTypes(manager: string, cwd: string, { check }: Report): Promise<void> {
  const source = `import { connect, type Log } from 'millrace-client'
    export const log: Promise<Log> = connect({ bootstrap: 'localhost:9092' })
    // @ts-expect-error
    connect({})`
  for (const name of ['typed.mts', 'typed.cts']) writeFileSync(join(cwd, name), source)
  const types = ['--typeRoots', join(ROOT, 'node_modules/@types')]
  const options = ['--noEmit', '--strict', '--module', 'node16', '--target', 'es2023', ...types]
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
  await runToEnd([process.execPath, compiler, ...options, 'typed.mts', 'typed.cts'], { cwd, timeoutSeconds: 600 })
  check(true, `${manager}: its types serve ES modules and CommonJS`)
}
