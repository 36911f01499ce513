// Has Node run TypeScript as it stands: `node --import ./scripts/typescript.mjs file.ts`. Types are taken off, not
// checked.
import { readFile } from 'node:fs/promises'
import { register } from 'node:module'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'

const OPTIONS = { lang: 'ts', target: 'es2023', typescript: { onlyRemoveTypeImports: true }, sourcemap: true }

export async function load(url, context, nextLoad) {
  if (!url.endsWith('.ts')) return nextLoad(url, context)
  // The compiler would take seconds for the few hundred files of a simulation.
  const { transform } = await import('rolldown/utils')
  const path = fileURLToPath(url)
  const { code, map, errors } = await transform(path, await readFile(path, 'utf8'), OPTIONS)
  if (errors.length > 0) throw new SyntaxError(`${path}: ${errors[0].message}`)
  const comment = `//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(map)).toString('base64')}`
  return { format: 'module', shortCircuit: true, source: `${code}\n${comment}` }
}

// The thread that runs `load` reads this file too.
if (isMainThread) register(import.meta.url)
