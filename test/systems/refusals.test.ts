// The package on a Node that cannot run it. `npm run verify -- install --only old-nodes` uses real old ones.
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import manifest from '../../package.json' with { type: 'json' }
import { NODE_MIN, oldNodeRefusal } from '../../src/base/lib/node-version.ts'
import { run } from '../kit/run.ts'

const cwd = fileURLToPath(new URL('../..', import.meta.url))
const LINE = 'millrace needs Node 26.14 or newer, and this is Node 24.9.0'
const AS_OLD = ['--import', "data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '24.9.0' })"]

test('the oldest Node is that of the manifest, and Bun and Deno pass whatever they report', () => {
  expect(manifest.engines.node).toBe(`>=${NODE_MIN.major}.${NODE_MIN.minor}.0`)
  for (const node of ['8.17.0', '24.24.1', '26.2.0', '26.13.9']) expect(oldNodeRefusal({ node })).toContain(node)
  for (const node of ['26.14.0', '26.100.0', '27.0.0-nightly1']) expect(oldNodeRefusal({ node })).toBeNull()
  for (const name of ['bun', 'deno']) expect(oldNodeRefusal({ node: '26.5.0', [name]: '1.0.0' })).toBeNull()
})

test.each(['index', 'client', 'pino'])(
  'the entry %s refuses an old Node before it runs anything else',
  async (name) => {
    const paths = [`./dist/esm/${name}.js`, `./dist/cjs/${name}.cjs`]
    const [imported, required] = paths.map((path) => readFileSync(`${cwd}${path}`, 'utf8'))
    expect(imported!.match(/'.*'/g)).toEqual([`'../cjs/${name}.cjs'`])
    expect(/(?:require|getBuiltinModule)\(.*/.exec(required!)![0]).toContain('./require-node.')
    for (const path of paths) {
      const program = `import('${path}').catch((error) => console.log(error.message))`
      expect((await run([process.execPath, ...AS_OLD, '-e', program], { cwd })).stdout).toBe(`${LINE}\n`)
    }
  },
)

test.each(['dist/cli/millrace.js', 'scripts/prepare.mjs'])('%s refuses an old Node in one line', async (script) => {
  expect(await run([process.execPath, ...AS_OLD, script], { cwd })).toEqual({
    code: 1,
    stdout: '',
    stderr: `${LINE}\n`,
  })
})

test('under --permission the engine, a broker, a cluster and the command say why they cannot run', async () => {
  const allowed = ['fs-read=*', 'fs-write=*', 'addons', 'worker', 'net', 'child-process'].map(
    (each) => `--allow-${each}`,
  )
  const node = [process.execPath, '--no-warnings', '--permission', ...allowed]
  const program = `
    const { Broker, Cluster, Engine } = await import('millrace')
    for (const start of [Engine.open, Broker.start, Cluster.start])
      await start({ memory: true }).catch((error) => console.log(error.message))`
  const { code, stderr } = await run([...node, 'dist/cli/millrace.js', 'start'], { cwd })
  expect({ code, stderr }).toEqual({
    code: 1,
    stderr: expect.stringMatching(/^.*--permission, which forbids fsync.*\n$/),
  })
  expect((await run([...node, '-e', program], { cwd })).stdout).toBe(stderr.repeat(3))
})

test('doctor names an add-on that does not load', async () => {
  const env = { MILLRACE_NATIVE: 'on', MILLRACE_ADDON: `${cwd}package.node` }
  const { code, stdout } = await run([process.execPath, 'dist/cli/millrace.js', 'doctor', '--no-measure'], { cwd, env })
  expect(stdout).toMatch(/^add-on +bad +no broker starts$.*package\.node is not there/ms)
  expect(code).toBe(1)
})
