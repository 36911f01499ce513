import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'

/**
 * The program of node-gyp: a clone's own, the one that npm or pnpm brings and names to the scripts it runs, that of the
 * npm beside the running Node (yarn names none), or one that the user's project has. Null: there is none.
 */
export function nodeGypProgram(root, environment = process.env, node = process.execPath) {
  const program = ['node-gyp', 'bin', 'node-gyp.js']
  const candidates = [
    join(root, 'node_modules', ...program),
    environment.npm_config_node_gyp,
    resolve(node, '..', '..', 'lib', 'node_modules', 'npm', 'node_modules', ...program),
  ]
  return candidates.find((path) => path && existsSync(path)) ?? resolved(join(root, 'package.json'))
}

function resolved(from) {
  try {
    return createRequire(from).resolve('node-gyp/bin/node-gyp.js')
  } catch {
    return null
  }
}
