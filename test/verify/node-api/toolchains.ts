// The packed package under bundlers, pnpm and Bun.
import { cpSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { extname, join } from 'node:path'
import { npmPackages } from '../../../scripts/clients/lib/node-programs.ts'
import { connect } from '../../apps/node-api/package.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { freePort } from '../../kit/ports.ts'
import { run, runToEnd } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { addCommand } from '../lib/package-managers.ts'
import { type Report, ROOT } from '../lib/verify.ts'
import { installTarball, tarballFor } from './tarball.ts'

const TOOLS = { esbuild: '0.28.2', webpack: '5.114.6', bun: '1.5.0' }
const PROGRAMS = join(ROOT, 'test/verify/node-api/programs')
const ALL_SEEN = '7,gzi,lz4,sna,zst\n'

type Format = 'esm' | 'cjs'

function bundlersIn(tools: string): Record<string, (entry: string, output: string, format: Format) => string[]> {
  const webpack = (entry: string, output: string, format: Format) => {
    const module = format === 'esm'
    const [, path, filename] = /(.*)\/(.*)/.exec(output)!
    const options = {
      entry,
      mode: 'production',
      target: 'node26',
      experiments: { outputModule: module },
      output: { path, filename, module },
    }
    const onDone = '(error, stats) => { if (error || stats.hasErrors()) throw error ?? new Error(stats.toString()) }'
    return [process.execPath, '-e', `require('${tools}/node_modules/webpack')(${JSON.stringify(options)}, ${onDone})`]
  }
  return {
    esbuild: (entry, output, format) => [
      `${tools}/node_modules/.bin/esbuild`,
      entry,
      '--bundle',
      '--platform=node',
      `--format=${format}`,
      `--outfile=${output}`,
    ],
    rolldown: (entry, output, format) => [
      `${ROOT}/node_modules/.bin/rolldown`,
      entry,
      '--platform=node',
      `--format=${format}`,
      `--dir=${join(output, '..')}`,
      `--chunkFileNames=[hash]${extname(output)}`,
      `--entryFileNames=${output.split('/').at(-1)}`,
    ],
    webpack,
  }
}

export async function toolchains({ directory, check }: Report): Promise<void> {
  const tools = npmPackages(`toolchains-${Object.values(TOOLS).join('-')}`, TOOLS)
  const modules = join(directory, 'node_modules')
  const project = join(directory, 'project')
  cpSync(PROGRAMS, directory, { recursive: true })
  await installTarball(directory)
  const roundTrip = await startServer(directory)

  for (const [bundler, commandOf] of Object.entries(bundlersIn(tools))) {
    for (const format of ['esm', 'cjs'] as const) {
      const bundled = async (program: string) => {
        const output = join(
          directory,
          'bundles',
          `${bundler}-${format}-${program}`,
          format === 'esm' ? 'main.mjs' : 'main.cjs',
        )
        await runToEnd(commandOf(join(directory, `${program}.mjs`), output, format), { cwd: directory })
        return [process.execPath, output]
      }
      const clientCommand = await bundled('round-trip')
      const engineCommand = await bundled('embedding')
      // A bundle is deployed alone, but webpack writes the paths of this machine into it.
      renameSync(modules, `${modules}.away`)
      const client = await roundTrip(clientCommand)
      const engine = await run([...engineCommand, join(directory, 'never')])
      renameSync(`${modules}.away`, modules)

      const name = `${bundler}, ${format}`
      check(
        client.stdout === ALL_SEEN && client.stderr === '',
        `${name}: the client has its codecs and schemas ${client.stderr}`,
      )
      check(
        engine.stdout.includes("Mark 'millrace' as external"),
        `${name}: the engine says what to do ${engine.stderr}`,
      )
    }
  }

  mkdirSync(project)
  cpSync(PROGRAMS, project, { recursive: true })
  writeFileSync(join(project, 'package.json'), '{ "private": true }')
  await runToEnd([...addCommand('pnpm'), await tarballFor(directory)], { cwd: project })
  const runtimes = { pnpm: [process.execPath, project], Bun: [`${tools}/node_modules/.bin/bun`, directory] }
  for (const [name, [runtime, folder]] of Object.entries(runtimes)) {
    const client = await roundTrip([runtime!, join(folder!, 'round-trip.mjs')])
    check(client.stdout === ALL_SEEN, `${name}: the client works ${client.stderr}`)
    const engine = await run([runtime!, join(folder!, 'embedding.mjs'), join(directory, `engine-${name}`)])
    check(
      engine.code === 0 && engine.stdout === 'stored at 0\n',
      `${name}: the engine works ${engine.stdout}${engine.stderr}`,
    )
  }
}

/** Resolves to the function that runs the round trip, which also reads a record of zstd. */
async function startServer(directory: string) {
  const address = `127.0.0.1:${await freePort()}`
  const registry = `http://${address}`
  const settings = { 'millrace.schema.registry.listener': address, 'num.partitions': 1 }
  const bootstrap = `127.0.0.1:${(await startBroker({ directory: join(directory, 'broker'), settings })).port}`
  const schema = JSON.stringify({ type: 'record', name: 'Typed', fields: [{ name: 'id', type: 'int' }] })
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ schema }) }
  await until(() =>
    fetch(`${registry}/subjects/typed-value/versions`, request).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  const log = await connect({ bootstrap, compression: 'zstd' })
  await (await log.topic('zstd')).send({ value: 'zstd'.repeat(100) })
  await log.close()

  let count = 0
  return (program: readonly string[]) =>
    run([...program, bootstrap, registry, `run-${++count}`], { timeoutSeconds: 60 })
}
