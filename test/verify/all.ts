// Runs the scripts of lib/scripts.ts, one after another and each in its own process, and prints a summary.
//
//   npm run verify -- NAME … [flags, which are passed on]
//
// Without a name it runs all, which takes many hours. `npm run test:long` runs all at their small size.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { SCRIPTS } from './lib/scripts.ts'
import { ROOT, typescriptCommand } from './lib/verify.ts'

const words = process.argv.slice(2).map((word) => (word === '--quick' ? '--small' : word))
const scripts = [...SCRIPTS.keys()]
// The value of a flag may be the name of a script too.
const isName = (word: string, i: number) => scripts.includes(word) && !/^--(only|part)$/.test(words[i - 1] ?? '')
const named = words.filter(isName)
const flags = words.filter((word, i) => !isName(word, i))
if (flags[0]?.startsWith('-') === false) throw new Error(`there is no script named ${flags[0]}`)

const lines = (named.length > 0 ? named : scripts).map((name) => {
  const startedMs = performance.now()
  const [node, ...parameters] = typescriptCommand(join(ROOT, SCRIPTS.get(name)!), ...flags)
  const { status } = spawnSync(node!, parameters, { stdio: 'inherit' })
  if (status !== 0) process.exitCode = 1
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(0)
  return `${status === 0 ? 'passed' : 'FAILED'}  ${seconds.padStart(5)} s  ${name}`
})
console.log(`\n${lines.join('\n')}`)
