// Builds all of dist/ that the package has. The other modules that tsc writes there are for the project's own scripts.
//
// Each program is one file: the command, the broker that it starts, and what its threads run. Node finds, reads and
// compiles one file much faster than two hundred, and each thread does so for itself.
//
// All code is CommonJS, because only a script can run from the bytecode of src/base/lib/code-cache.ts. The library is
// in dist/cjs/, and dist/esm/ exports it again for `import`.
//
// Every bundle lies one folder below dist/, because src/base/lib/package-folder.ts finds the package's root from there.
import { chmodSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path/posix'
import { defineConfig, type OutputOptions, type Plugin } from 'rolldown'
import manifest from './package.json' with { type: 'json' }
import { builtNameOf } from './src/base/lib/package-folder.ts'

const COMMAND = 'apps/cli/millrace'
/** The command loads these. */
const COMMAND_PARTS = ['apps/cli/command-line', 'apps/cli/broker']
/** These threads say themselves when their code is worth keeping. */
const NODE_THREADS = ['server/broker/shard-worker', 'apps/testing/node-worker']
/** The code of these threads is kept when it has loaded. */
const SERVICE_THREADS = [
  'apps/console/console-worker',
  'services/registry/registry-worker',
  'features/tier/service/tier-worker',
  'features/mirror/service/mirror-worker',
]
/** These are small, and piscina imports their tasks by name, so they have no cache. */
const POOL_THREADS = [
  'storage/cleaner/cleaner-thread',
  'cluster/raft/snapshot-thread-driver',
  'server/shard/background-thread',
]
/** Programs load these from dist/apart/ when they need them. */
const LOADED_APART = [
  'server/broker/directories/formatting',
  'apps/cli/offline/check',
  'apps/cli/offline/dump',
  'apps/cli/offline/rescuing',
  'base/native/load',
  'services/registry/record-codecs',
  'server/broker/threads/shard-thread',
  'features/mirror/shard/mirror-leader',
]

/** What the package exports, by its name in dist/esm/ and dist/cjs/. */
const EXPORTED = { index: 'index', client: 'apps/node-api/index', pino: 'apps/engine/pino' }

const CODE_CACHE = '../cjs/code-cache.cjs'

/** Jest cannot require p-limit, which is only an ES module. Every start needs pino, so it belongs into the cache. */
const INCLUDED = ['p-limit', 'pino']
const DEPENDENCIES = Object.keys(manifest.dependencies).filter((name) => !INCLUDED.includes(name))
const isDependency = (source: string) => DEPENDENCIES.some((name) => `${source}/`.startsWith(`${name}/`))

/** An old Node must be able to parse an entry, which then refuses it. */
const OLD_SYNTAX = { target: 'es2022' }
/** A program's bundle in the ESM format has no `__filename`. */
const OWN_URL = `(typeof __filename === 'string' ? require('node:url').pathToFileURL(__filename).href : undefined)`

const COMMON_JS = {
  format: 'cjs',
  exports: 'named',
  // The sources are ES modules, so they count on strict mode.
  strict: true,
  // Neither Jest nor a script of node:vm has import() without a flag of Node.
  dynamicImportInCjs: false,
  comments: false,
  entryFileNames: '[name].cjs',
  chunkFileNames: '[name].cjs',
} satisfies OutputOptions

const inCommonJs: Plugin = {
  name: 'in CommonJS',
  // pino asks for its callers only to find transports, of which we have none. V8 would scan the bundle for its lines.
  load: { filter: { id: /pino[/\\]lib[/\\]caller\.js$/ }, handler: () => 'module.exports = () => []' },
  transform: {
    filter: { id: /\.ts$/, code: /import\.meta\.url|\('pino'\)/ },
    handler: (code) =>
      code.replaceAll('import.meta.url', OWN_URL).replace(/requireLibrary<.*>\('pino'\)/, "require('pino')"),
  },
}

/** A thread has one cache for all its bundles. */
const oneCache: Plugin = {
  name: 'one cache',
  resolveId: { filter: { id: /\/code-cache\.ts$/ }, handler: () => ({ id: CODE_CACHE, external: true }) },
}

const loadedApart: Plugin = {
  name: 'loaded apart',
  resolveId(source, _importer, { kind }) {
    if (kind !== 'dynamic-import') return null
    const named = (module: string) => source.endsWith(`/${basename(module)}.ts`)
    const program = [...COMMAND_PARTS, ...POOL_THREADS].find(named)
    if (program !== undefined) return { id: `../${builtNameOf(program)}.cjs`, external: true }
    const module = LOADED_APART.find(named)
    return module === undefined ? null : { id: `../apart/${basename(module)}.cjs`, external: true }
  },
}

/** The plain `require` stays for bundlers and test runners, which follow it. */
function cachedRequire(path: string): string {
  return `(require("${CODE_CACHE}").requireCached(module, "${path}") ?? require("${path}"))`
}

/** Node loads an entry, and the entry loads its bundles through the cache, once it has refused an old Node. */
const throughCache: Plugin = {
  name: 'through the cache',
  renderChunk: (code, { isEntry }) =>
    isEntry
      ? code.replaceAll(/\brequire\("(\.[^"]*)"\)/g, (call, path: string) =>
          /(require-node|rolldown-runtime|code-cache)\.cjs$/.test(path) ? call : cachedRequire(path),
        )
      : null,
}

/** Loads each of Node's modules at its first use. Most starts need few of those that the bundle names. */
const lateBuiltins: Plugin = {
  name: 'late builtins',
  renderChunk(code) {
    const loads = new Map<string, string>()
    const take = (_line: string, name: string, load: string) => {
      loads.set(name, load.replace(name, loads.get(name) ?? name))
      return ''
    }
    // The second kind of line wraps a module that is imported as a whole.
    const uses = code
      .replaceAll(/^let (node_\w+) = (require\("node:.*"\));$/gm, take)
      .replaceAll(/^(node_\w+) = (\S*__toESM\(.*\));$/gm, take)
      .replaceAll(/(?<![\w$.])node_\w+/g, (name) => (loads.has(name) ? `(${name} ??= ${loads.get(name)})` : name))
    return loads.size === 0 ? null : `${uses}\nvar ${[...loads.keys()].join(', ')};\n`
  },
}

/** A program's bundle in the ESM format has no `require` for Node's modules. */
const builtinsWithoutRequire: Plugin = {
  name: 'builtins without require',
  renderChunk: (code) => code.replaceAll(/\brequire\((["']node:)/g, 'process.getBuiltinModule($1'),
}

function asset(fileName: string, source: string): Plugin {
  return {
    name: fileName,
    generateBundle() {
      this.emitFile({ type: 'asset', fileName, source })
    },
  }
}

/** With one character that is no ASCII V8 keeps, and reads, two bytes for each of them. */
const ascii: Plugin = {
  name: 'ascii',
  generateBundle(_options, bundle) {
    for (const output of Object.values(bundle)) {
      if (output.type === 'chunk') output.code = output.code.replace(/[^\0-\x7f]/g, escaped)
    }
  },
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/** npm does this when it installs the package, but nothing does in a clone. */
const executable: Plugin = {
  name: 'executable',
  writeBundle({ file }, bundle) {
    const isScript = Object.values(bundle).some((output) => output.type === 'chunk' && output.code.startsWith('#!'))
    if (isScript) chmodSync(file!, 0o755)
  },
}

function program(name: string, file: string, plugins: Plugin[]) {
  return defineConfig({
    input: `src/${name}.ts`,
    platform: 'node',
    // piscina finds its own worker beside itself. jose is loaded only for OAUTHBEARER, and yaml only for
    // `millrace apply`.
    external: ['piscina', 'jose', 'yaml'],
    // A test's node starts sooner with its shard in the same file.
    plugins: [
      inCommonJs,
      oneCache,
      name !== 'apps/testing/node-worker' && loadedApart,
      name !== COMMAND && lateBuiltins,
      ascii,
      ...plugins,
    ],
    ...(name === COMMAND && { transform: OLD_SYNTAX }),
    output: { ...COMMON_JS, file: `dist/${builtNameOf(name)}${file}`, codeSplitting: false },
  })
}

/** The thread's entry only loads its bundle. */
function cachedThread(name: string, afterwards = '') {
  const entry = `${cachedRequire(`./${basename(name)}.bundle.cjs`)};\n${afterwards}`
  return program(name, '.bundle.cjs', [asset(`${basename(name)}.cjs`, entry)])
}

const programs = [
  // Node starts sooner without its loader of ES modules.
  program(COMMAND, '.js', [throughCache, executable, asset('package.json', '{ "type": "commonjs" }\n')]),
  ...[...COMMAND_PARTS, ...POOL_THREADS].map((name) => program(name, '.cjs', [])),
  ...NODE_THREADS.map((name) => cachedThread(name)),
  ...SERVICE_THREADS.map((name) => cachedThread(name, `require("${CODE_CACHE}").keepCompiledCode("load");\n`)),
]

/** Copies tsc's declarations of all that is exported: as they are, and once more for CommonJS modules. */
const declarations: Plugin = {
  name: 'declarations',
  generateBundle() {
    const IMPORTED = /(?<=["'])(\.[^"']*)\.ts(?=["'])/g
    const paths = new Set(Object.values(EXPORTED))
    for (const path of paths) {
      const source = readFileSync(`dist/${path}.d.ts`, 'utf8')
      for (const [, target] of source.matchAll(IMPORTED)) paths.add(join(path, '..', target!))
      this.emitFile({ type: 'asset', fileName: `esm/${path}.d.ts`, source })
      this.emitFile({ type: 'asset', fileName: `cjs/${path}.d.cts`, source: source.replaceAll(IMPORTED, '$1.cjs') })
    }
  },
}

const reexports: Plugin = {
  name: 'reexports',
  generateBundle(_options, bundle) {
    for (const chunk of Object.values(bundle)) {
      if (chunk.type !== 'chunk' || !chunk.isEntry || !(chunk.name in EXPORTED)) continue
      const from = `from '../${chunk.fileName}'`
      const source = chunk.exports.includes('default')
        ? `import all ${from}\nexport default all.default\n`
        : `export { ${chunk.exports.join(', ')} } ${from}\n`
      this.emitFile({ type: 'asset', fileName: `esm/${chunk.name}.js`, source })
    }
  },
}

const library = defineConfig({
  input: {
    ...Object.fromEntries(Object.entries(EXPORTED).map(([name, path]) => [name, `src/${path}.ts`])),
    // As an entry of its own it shares its file with nothing, and so runs before all else.
    'require-node': 'src/base/lib/require-node.ts',
  },
  platform: 'node',
  external: isDependency,
  transform: OLD_SYNTAX,
  plugins: [inCommonJs, oneCache, throughCache, lateBuiltins, builtinsWithoutRequire, declarations, reexports, ascii],
  output: { ...COMMON_JS, dir: 'dist', entryFileNames: 'cjs/[name].cjs', chunkFileNames: 'cjs/[name].cjs' },
})

const codeCache = defineConfig({
  input: 'src/base/lib/code-cache.ts',
  platform: 'node',
  plugins: [inCommonJs, builtinsWithoutRequire],
  output: { ...COMMON_JS, dir: 'dist/cjs' },
})

/** With these entries the library would fall into many small files. */
const apart = defineConfig({
  input: Object.fromEntries(LOADED_APART.map((path) => [basename(path), `src/${path}.ts`])),
  platform: 'node',
  external: isDependency,
  plugins: [inCommonJs, oneCache, lateBuiltins, ascii],
  output: { ...COMMON_JS, dir: 'dist/apart' },
})

/** What browsers get from the console. */
const PAGE = 'src/apps/console/page'
const PAGE_FILES = {
  'index.html': ['index.html'],
  'console.css': ['console.css', 'plot.css', 'records/records.css', 'schemas/schemas.css'],
  'icon.svg': ['icon.svg'],
}
const page = defineConfig({
  input: `${PAGE}/console.ts`,
  platform: 'browser',
  plugins: [
    {
      name: 'page files',
      generateBundle() {
        for (const [fileName, parts] of Object.entries(PAGE_FILES)) {
          const source = parts.map((part) => readFileSync(join(PAGE, part), 'utf8')).join('\n')
          this.emitFile({ type: 'asset', fileName, source })
        }
      },
    },
  ],
  output: { dir: 'dist/console/page', entryFileNames: '[name].js', codeSplitting: false, comments: false },
})

export default [...programs, library, codeCache, apart, page]
