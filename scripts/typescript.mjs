// Has Node run TypeScript as it stands: `node --import ./scripts/typescript.mjs file.ts`. Types are taken off, not
// checked.
import { readFileSync } from 'node:fs'
import module from 'node:module'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'

const OPTIONS = { lang: 'ts', target: 'es2023', typescript: { onlyRemoveTypeImports: true }, sourcemap: true }
const require = module.createRequire(import.meta.url)

export function load(url, context, nextLoad) {
  if (!url.endsWith('.ts')) return nextLoad(url, context)
  // The compiler would take seconds for the few hundred files of a simulation.
  const { transformSync } = require('rolldown/utils')
  const path = fileURLToPath(url)
  const { code, map, errors } = transformSync(path, readFileSync(path, 'utf8'), OPTIONS)
  if (errors.length > 0) throw new SyntaxError(`${path}: ${errors[0].message}`)
  const comment = `//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(map)).toString('base64')}`
  return { format: 'module', shortCircuit: true, source: `${code}\n${comment}` }
}

// Node 26 deprecates `register`, and Node 20 has nothing else. There, the thread that runs `load` reads this file too.
if (module.registerHooks !== undefined) module.registerHooks({ load })
else if (isMainThread) module.register(import.meta.url)
