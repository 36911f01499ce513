// Checks the direction of imports: `src/` has groups of folders, and each folder knows only those below it.
import type { Source } from './source-files.ts'

/** From the bottom up, both the groups and the folders in each. `client` is a group of one folder. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  base: ['lib', 'model', 'config', 'native', 'ring', 'memory', 'wire', 'compression', 'observe', 'http', 'tls', 'sasl'],
  client: [],
  cluster: ['replication', 'metadata', 'raft', 'controller', 'balance', 'security', 'quota'],
  groups: ['share', 'coordinator'],
  storage: ['log', 'journal', 'cleaner', 'shard-storage', 'upkeep'],
  services: ['telemetry', 'registry', 'transfer', 'service'],
  server: ['api', 'shard', 'net', 'broker'],
  apps: ['node-api', 'engine', 'testing', 'console', 'cli'],
}
/** The files of src/ itself are at the top. */
const LAYERS = [
  ...Object.entries(GROUPS).flatMap(([group, folders]) =>
    folders.length === 0 ? `src/${group}` : folders.map((folder) => `src/${group}/${folder}`),
  ),
  'src',
]

/** Each part of a feature follows the rules of the core's folder that it joins: it imports only what that one may. */
const FEATURE_PARTS: Readonly<Record<string, string>> = {
  model: 'src/base/model',
  config: 'src/base/config',
  admin: 'src/client',
  metadata: 'src/cluster/metadata',
  controller: 'src/cluster/controller',
  coordinator: 'src/groups/coordinator',
  service: 'src/services/service',
  api: 'src/server/api',
  shard: 'src/server/shard',
  control: 'src/server/broker',
  'node-api': 'src/apps/node-api',
  console: 'src/apps/console',
  page: 'src/apps/console',
  cli: 'src/apps/cli',
}

/** From the bottom up. A subfolder may import those before it; the files of the folder itself may import any. */
const SUBFOLDERS: Readonly<Record<string, readonly string[]>> = {
  log: ['producers', 'segment', 'read'],
  client: ['log', 'routing', 'fetch', 'admin', 'producer', 'handling', 'consumer', 'share'],
  raft: ['machine', 'messages', 'store'],
  coordinator: ['groups', 'transactions', 'share'],
  registry: ['format', 'codec', 'avro', 'protobuf', 'json-schema', 'state', 'rest'],
  'shard-storage': ['disk', 'write', 'checkpoint', 'removal', 'recovery', 'relocation'],
  shard: [
    'cross-shard',
    'inter-broker',
    'produce',
    'replica',
    'fetch',
    'coordinators',
    'transactions',
    'reports',
    'share',
    'changes',
    'relocation',
  ],
  broker: ['time', 'directories', 'security', 'control', 'scaling', 'threads', 'lifecycle', 'relocation', 'http'],
}

/**
 * These folders hold machines, which step from an event to effects. Their drivers, which carry effects out, are named
 * `…driver.ts`.
 */
const PURE_FOLDERS = new Set(['balance', 'metadata', 'raft', 'controller', 'coordinator', 'replication', 'share'])
const PURE_MAY_IMPORT = new Set([...PURE_FOLDERS, 'lib', 'model', 'config', 'wire'])

/** Splits a path into that of its folder, such as `src/storage/log`, and the names below that. */
function split(path: string): { readonly folderPath: string; readonly below: string[] } {
  const parts = path.split('/')
  if (parts[1] === 'features') return { folderPath: FEATURE_PARTS[parts[3]!] ?? path, below: [] }
  const depth = Math.min(parts[1] === 'client' ? 2 : 3, parts.length - 1)
  return { folderPath: parts.slice(0, depth).join('/'), below: parts.slice(depth) }
}

export function folderOf(path: string): string {
  return split(path).folderPath.split('/').at(-1)!
}

export function isPure(path: string): boolean {
  return PURE_FOLDERS.has(folderOf(path)) && !path.endsWith('driver.ts')
}

export function upwardImports(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, imports }) => {
    const layer = layerOf(path)
    if (layer < 0) return [`${path} is in a folder that has no layer`]
    return imports
      .filter(({ target, isOurs }) => isOurs && target.startsWith('src/') && layerOf(target) > layer)
      .map(({ target }) => `${path} imports ${target}, which is above it`)
  })
}

export function upwardImportsOfSubfolders(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, imports }) => {
    const order = SUBFOLDERS[folderOf(path)]
    if (order === undefined || split(path).below.length < 2) return []
    const placeOf = (file: string) => order.indexOf(split(file).below[0]!)
    if (placeOf(path) < 0) return [`${path} is in a subfolder that has no place in the order`]
    return imports
      .filter(({ target, isOurs }) => isOurs && folderOf(target) === folderOf(path) && placeOf(target) > placeOf(path))
      .map(({ target }) => `${path} imports ${target}, which is above it`)
  })
}

/** A feature is imported by at most this many files outside its folder. */
const LISTS_MAX = 8

function featureOf(path: string): string | undefined {
  return /^src\/features\/([^/]+)\//.exec(path)?.[1]
}

/** Only the lists, which are named `features.ts`, know features. So neither the core nor another feature does. */
export function featureImports(sources: readonly Source[]): string[] {
  const imports = sources.flatMap(({ path, imports }) =>
    imports
      .map(({ target }) => ({ path, target, feature: featureOf(target) }))
      .filter(({ feature }) => feature !== undefined && feature !== featureOf(path)),
  )
  const isList = (path: string) => path.endsWith('/features.ts') && featureOf(path) === undefined
  const listsOf = (name: string | undefined) =>
    new Set(imports.flatMap(({ path, feature }) => (feature === name && isList(path) ? path : [])))
  return [
    ...imports
      .filter(({ path }) => !isList(path))
      .map(({ path, target }) => `${path} is no list, and imports ${target}`),
    ...[...new Set(imports.map(({ feature }) => feature))]
      .filter((name) => listsOf(name).size > LISTS_MAX)
      .map((name) => `${name} is in more than ${LISTS_MAX} lists`),
  ]
}

export function impureImports(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path }) => isPure(path))
    .flatMap(({ path, imports }) =>
      imports
        .filter(
          ({ target, isOurs }) => !isOurs || !PURE_MAY_IMPORT.has(folderOf(target)) || target.includes('/lib/real-'),
        )
        .map(({ target }) => `${path} is a pure machine and imports ${target}`),
    )
}

/** Imports of types count too, so that a reader can always take the files one after the other. */
export function importCycles(sources: readonly Source[]): string[] {
  return cyclesOf(
    new Map(
      sources.map(({ path, imports }) => [path, imports.filter(({ isOurs }) => isOurs).map(({ target }) => target)]),
    ),
  )
}

/** Two folders may not import each other either, so that a reader of one need not know the other. */
export function folderCycles(sources: readonly Source[]): string[] {
  const targets = new Map<string, string[]>()
  for (const { path, imports } of sources) {
    const folder = folderOf(path)
    const others = imports.filter(({ target, isOurs }) => isOurs && folderOf(target) !== folder)
    targets.set(folder, [...(targets.get(folder) ?? []), ...others.map(({ target }) => folderOf(target))])
  }
  return cyclesOf(targets)
}

function cyclesOf(targets: ReadonlyMap<string, readonly string[]>): string[] {
  const done = new Set<string>()
  const cycles: string[] = []
  const visit = (path: string, trail: readonly string[]): void => {
    const at = trail.indexOf(path)
    if (at >= 0) cycles.push([...trail.slice(at), path].join(' → '))
    if (at >= 0 || done.has(path)) return
    for (const target of targets.get(path) ?? []) visit(target, [...trail, path])
    done.add(path)
  }
  for (const path of targets.keys()) visit(path, [])
  return cycles
}

function layerOf(path: string): number {
  return LAYERS.indexOf(split(path).folderPath)
}
