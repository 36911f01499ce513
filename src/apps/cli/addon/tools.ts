// Finds what a build of the add-on needs besides a compiler, without any download.
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { delimiter, join, resolve } from 'node:path'

const NODE_GYP = 'node-gyp/bin/node-gyp.js'

/**
 * Returns the command that runs node-gyp: that of the clone or of the user's project, the one that npm names to its
 * scripts, that of the npm beside the running Node, or the one on the PATH, where pnpm puts its own.
 */
export function nodeGypCommand(folder: string, environment = process.env, node = process.execPath): string[] {
  const script = [
    resolved(folder),
    environment.npm_config_node_gyp,
    resolve(node, '../../lib/node_modules/npm/node_modules', NODE_GYP),
  ].find((path) => path?.endsWith('.js') && existsSync(path))
  if (script !== undefined) return [node, script]
  const program = environment.PATH?.split(delimiter)
    .map((each) => resolve(each, 'node-gyp'))
    .find(existsSync)
  if (program !== undefined) return [program]
  throw new Error('node-gyp is not there. Install npm, which includes it, or add node-gyp to your project.')
}

/** Returns the folder whose include/node has the headers of the running Node. */
export function nodeHeaderPrefix(): string {
  const candidates = [process.env.npm_config_nodedir, resolve(process.execPath, '../..')]
  const prefix = candidates.find((path) => path && existsSync(join(path, 'include/node/node_api.h')))
  if (prefix) return prefix
  throw new Error(
    "Node's headers are not there. Set npm_config_nodedir to the folder that has include/node/node_api.h.",
  )
}

function resolved(folder: string): string | undefined {
  try {
    return createRequire(join(folder, 'package.json')).resolve(NODE_GYP)
  } catch {
    return undefined
  }
}
