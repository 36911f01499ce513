// Packs `millrace-client`: the files of dist/ that `millrace/client` loads, and nothing of the broker. They are copied
// unchanged, so both packages have the same client.
//
//   node scripts/pack-client.mjs [DESTINATION]      after npm run build:ts; prints the tarball's path
import { execSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('..', import.meta.url))
const NAME = 'millrace-client'
/** These are add-ons. The client has plain JavaScript in their place, and uses them if the project installs them. */
const ACCELERATORS = ['lz4-napi', 'snappy']
/** This matches the module of an import, a re-export, a `require` or a `requireLibrary`, as the build writes them. */
const SPECIFIER =
  /(?:^(?:import|export)\b[^;"'`]*?\bfrom |^import |\b(?:import|require|requireLibrary)\()["']([^"']+)["']/gm

const main = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const entry = main.exports['./client']
const { files, libraries } = loadedBy(pathsIn(entry))

const manifest = {
  name: NAME,
  version: main.version,
  description: 'The Node client of millrace, for millrace and Apache Kafka, without the broker',
  keywords: main.keywords,
  license: main.license,
  type: main.type,
  engines: main.engines,
  main: entry.require.default,
  types: entry.require.types,
  typesVersions: { '*': { client: [entry.require.types] } },
  // With `./client`, a project that installs this under the name `millrace` keeps its imports.
  exports: { '.': entry, './client': entry, './package.json': './package.json' },
  dependencies: versionsOf([...libraries]),
  peerDependencies: Object.fromEntries(ACCELERATORS.map((name) => [name, `^${versionOf(name)}`])),
  peerDependenciesMeta: Object.fromEntries(ACCELERATORS.map((name) => [name, { optional: true }])),
}

const stage = mkdtempSync(join(tmpdir(), `${NAME}-`))
try {
  for (const path of [...files, 'LICENSE', 'docs/reference']) {
    cpSync(join(ROOT, path), join(stage, path), { recursive: true })
  }
  cpSync(join(ROOT, 'scripts/client-readme.md'), join(stage, 'README.md'))
  writeFileSync(join(stage, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
  const destination = resolve(process.argv[2] ?? '.')
  // On Windows npm is a batch file, which only a shell can start. A variable carries the path past the shell's quoting.
  execSync('npm pack --silent', {
    cwd: stage,
    env: { ...process.env, npm_config_pack_destination: destination },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  process.stdout.write(`${join(destination, `${NAME}-${main.version}.tgz`)}\n`)
} finally {
  rmSync(stage, { recursive: true })
}

/** Returns the files of an entry of `exports`, under all its conditions. */
function pathsIn(target) {
  return typeof target === 'string' ? [join(target)] : Object.values(target).flatMap(pathsIn)
}

/** Follows the imports of modules and of declarations. */
function loadedBy(entries) {
  const files = new Set(entries)
  const libraries = new Set()
  for (const path of files) {
    // The comments of declarations have examples, which import too.
    const text = readFileSync(join(ROOT, path), 'utf8').replaceAll(/^\s*\* .*$/gm, '')
    for (const [, specifier] of text.matchAll(SPECIFIER)) {
      if (specifier.startsWith('.')) files.add(fileOf(path, specifier))
      else if (!isBuiltin(specifier)) libraries.add(/^(@[^/]+\/)?[^/]+/.exec(specifier)[0])
    }
  }
  return { files, libraries }
}

/** A declaration names a module, and means that module's declaration. */
function fileOf(importer, specifier) {
  const path = join(importer, '..', specifier)
  const [extension] = /\.d\.c?ts$/.exec(importer) ?? []
  return extension === undefined ? path : path.replace(/\.(ts|cjs)$/, extension)
}

function versionsOf(names) {
  return Object.fromEntries(names.toSorted().map((name) => [name, versionOf(name)]))
}

function versionOf(name) {
  if (name in main.dependencies) return main.dependencies[name]
  throw new Error(`the client loads ${name}, which is no dependency in package.json`)
}
