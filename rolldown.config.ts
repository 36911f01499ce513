// Builds all of dist/ that the package has. The other modules that tsc writes there are for the project's own scripts.
//
// Each program is one file: the command, the broker that it starts, and what its threads run. Node finds, reads and
// compiles one file much faster than two hundred, and each thread does so for itself.
//
// A program that imports the package gets dist/esm/. One that can only require it, as a test in Jest does, gets
// dist/cjs/. Node itself takes the ES modules in both cases.
//
// Every bundle lies one folder below dist/, because src/base/lib/package-folder.ts finds the package's root from there.
import { chmodSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path/posix'
import { defineConfig, type Plugin } from 'rolldown'
import { builtNameOf } from './src/base/lib/package-folder.ts'

const PROGRAMS = [
  'apps/cli/millrace',
  'apps/cli/command-line',
  'apps/cli/broker',
  'server/broker/shard-worker',
  'storage/cleaner/cleaner-thread',
  'cluster/raft/snapshot-thread-driver',
  'server/shard/background-thread',
  'apps/console/console-worker',
  'services/registry/registry-worker',
  'features/tier/service/tier-worker',
  'features/mirror/service/mirror-worker',
  'apps/testing/node-worker',
]
/** What programs load when they need it, from dist/esm/ if it is no program. */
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

/**
 * The bundler also asks about the paths that it has resolved, and on Windows those begin with a drive or a server. Its
 * own helpers for newer syntax go into the bundle. So do p-limit and its queue, which are only ES modules, because Jest
 * cannot require those.
 */
const PACKAGE = /^(?![a-z]:|@oxc-project\/runtime\/|p-limit$|yocto-queue$)[^./\\\0]/i

const loadedApart: Plugin = {
  name: 'loaded apart',
  resolveId(source, _importer, { kind }) {
    if (kind !== 'dynamic-import') return null
    const named = (module: string) => source.endsWith(`/${basename(module)}.ts`)
    const program = PROGRAMS.find(named)
    if (program !== undefined) return { id: `../${builtNameOf(program)}.js`, external: true }
    const module = LOADED_APART.find(named)
    return module === undefined ? null : { id: `../esm/${basename(module)}.js`, external: true }
  },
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

/**
 * Node parses and links all modules of an entry before it runs the first, which refuses a Node that is too old. So what
 * an entry loads has no newer syntax than this, and takes the functions of Node's modules only when it runs.
 */
const OLD_SYNTAX = { target: 'es2022' }
const lateBuiltins: Plugin = {
  name: 'late builtins',
  renderChunk: (code) =>
    code.replaceAll(/^import \{ (.*) \} from "node:(.*)";$/gm, (_, names: string, module: string) => {
      const all = `node$${module.replace('/', '$')}`
      return `import * as ${all} from "node:${module}";\nconst { ${names.replaceAll(' as ', ': ')} } = ${all};`
    }),
}

/** npm does this when it installs the package, but nothing does in a clone. */
const executable: Plugin = {
  name: 'executable',
  writeBundle({ file }, bundle) {
    const isScript = Object.values(bundle).some((output) => output.type === 'chunk' && output.code.startsWith('#!'))
    if (isScript) chmodSync(file!, 0o755)
  },
}

const programs = PROGRAMS.map((program) =>
  defineConfig({
    input: `src/${program}.ts`,
    platform: 'node',
    // piscina finds its own worker beside itself. jose is loaded only for OAUTHBEARER, and yaml only for
    // `millrace apply`.
    external: ['piscina', 'jose', 'yaml'],
    // A test's node starts sooner with its shard in the same file.
    plugins: program === 'apps/testing/node-worker' ? [ascii] : [loadedApart, ascii, executable],
    // The command's entry refuses an old Node before it loads the rest.
    ...(program === 'apps/cli/millrace' && { transform: OLD_SYNTAX }),
    output: { file: `dist/${builtNameOf(program)}.js`, codeSplitting: false, comments: false },
  }),
)

/** What tsc has declared of all that is exported: as it is, or once more as declarations of CommonJS modules. */
function declarations(extension: '.ts' | '.cts'): Plugin {
  return {
    name: 'declarations',
    generateBundle() {
      const paths = new Set(Object.values(EXPORTED))
      for (const path of paths) {
        const text = readFileSync(`dist/${path}.d.ts`, 'utf8').replaceAll(
          /(?<=["'])(\.[^"']*)\.ts(?=["'])/g,
          (_, target: string) => {
            paths.add(join(path, '..', target))
            return `${target}${extension === '.ts' ? '.ts' : '.cjs'}`
          },
        )
        this.emitFile({ type: 'asset', fileName: `${path}.d${extension}`, source: text })
      }
    },
  }
}

const exported = {
  ...Object.fromEntries(Object.entries(EXPORTED).map(([name, path]) => [name, `src/${path}.ts`])),
  // As an entry of its own it shares its file with nothing, and so runs before all else.
  'require-node': 'src/base/lib/require-node.ts',
}

const imported = defineConfig({
  input: { ...exported, ...Object.fromEntries(LOADED_APART.map((path) => [basename(path), `src/${path}.ts`])) },
  platform: 'node',
  external: PACKAGE,
  transform: OLD_SYNTAX,
  plugins: [declarations('.ts'), lateBuiltins, ascii],
  output: { dir: 'dist/esm', chunkFileNames: '[name].js', comments: false },
})

const required = defineConfig({
  input: exported,
  platform: 'node',
  external: PACKAGE,
  transform: OLD_SYNTAX,
  plugins: [declarations('.cts')],
  output: {
    dir: 'dist/cjs',
    format: 'cjs',
    exports: 'named',
    entryFileNames: '[name].cjs',
    chunkFileNames: '[name].cjs',
    // Jest has no import() without a flag of Node.
    dynamicImportInCjs: false,
    comments: false,
  },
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

export default [...programs, imported, required, page]
